// The process that runs all loads on one checkout, and prints their costs as JSON. Its arguments are the checkout and an
// empty directory.
import { join } from 'node:path'
import { batchesOf, type BatchWriter, openLog, startTransports } from './components.js'
import { disableRealTimers, enterByFixedPath, reportFixedVolume, stopRealClocks } from './fixed-machine.js'
import { COMPONENT_LOADS, type ComponentLoad, LOADS, type Load, type MeasuredLoad } from './loads.js'
import { startCluster, startNodes, type Writer } from './members.js'
import { Meter } from './meter.js'

const [checkout = '', directory = ''] = process.argv.slice(2)
disableRealTimers()
const meter = await Meter.start(checkout)
const writers = { ...(await startNodes(checkout)), ...(await startCluster(checkout, { directory })) }
/** Keeps the stores reachable, so that no garbage collection closes their files during a later load. */
const openComponents: BatchWriter[] = []
const measurement: Record<string, MeasuredLoad> = {}
for (const load of LOADS) measurement[load.name] = await measureLoad(load, writers[load.call])
if (process.platform === 'linux') {
  stopRealClocks()
  reportFixedVolume()
  // These loads allocate so little that one more of Node's 8 KiB buffer pools would exceed the tolerance.
  Buffer.poolSize = 0
  const root = enterByFixedPath(directory)
  for (const load of COMPONENT_LOADS) measurement[load.name] = await measureComponent(load, join(root, load.name))
}
process.stdout.write(JSON.stringify(measurement), () => process.exit(0))

async function measureLoad(load: Load, { clock, write }: Writer): Promise<MeasuredLoad> {
  const { name, callerCount, writesPerCaller, valueBytes } = load
  const value = new Uint8Array(valueBytes)
  const caller = async (): Promise<void> => {
    for (let count = 0; count < writesPerCaller; count++) await write(value)
  }
  const run = () => clock.runUntil(Promise.all(Array.from({ length: callerCount }, caller)))
  // The first run compiles functions and fills caches.
  await run()
  return meter.measure(name, run, callerCount * writesPerCaller)
}

async function measureComponent(load: ComponentLoad, folder: string): Promise<MeasuredLoad> {
  const { name, component, batchCount } = load
  const write =
    component === 'tcp'
      ? await startTransports(checkout)
      : await openLog(checkout, { store: component, directory: folder })
  openComponents.push(write)
  const batches = batchesOf({ ...load, batchCount: 2 * batchCount })
  const run = async (first: number): Promise<void> => {
    for (const entries of batches.slice(first, first + batchCount)) await write(entries)
  }
  // The first run also opens files and connections.
  await run(0)
  return meter.measure(name, () => run(batchCount), batchCount)
}
