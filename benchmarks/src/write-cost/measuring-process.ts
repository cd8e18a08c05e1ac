// The process that runs all loads on one checkout, and prints their costs as JSON. Its arguments are the checkout and an
// empty directory.
import { LOADS, type Load, type MeasuredLoad } from './loads.js'
import { startCluster, startNodes, type Writer } from './members.js'
import { Meter } from './meter.js'

const [checkout = '', directory = ''] = process.argv.slice(2)
disableRealTimers()
const meter = await Meter.start(checkout)
const writers = { ...(await startNodes(checkout)), ...(await startCluster(checkout, { directory })) }
const measurement: Record<string, MeasuredLoad> = {}
for (const load of LOADS) measurement[load.name] = await measureLoad(load, writers[load.call])
process.stdout.write(JSON.stringify(measurement), () => process.exit(0))

/** LevelDB's scrubber and compactor run on real timers, so a slower machine would count more of their work. */
function disableRealTimers(): void {
  const { setTimeout } = globalThis
  const never = (): NodeJS.Timeout => setTimeout(() => {}, 2 ** 31 - 1).unref()
  Object.assign(globalThis, { setTimeout: never, setInterval: never })
}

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
