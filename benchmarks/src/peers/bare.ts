// Starts the two baseline programs, which show what Node can do without the library.
import { fileURLToPath } from 'node:url'
import { BareCluster } from '../cluster/bare-cluster.js'
import { startPrograms } from './program-group.js'
import { RedisBenchmark } from './redis-benchmark.js'
import { COMMAND_BYTES, type SystemOptions, type System } from './system.js'

const SERVER = fileURLToPath(new URL('./bare-server.js', import.meta.url))

export async function startBareNode({ directory }: SystemOptions): Promise<System> {
  const cluster = await BareCluster.start(directory)
  return {
    pids: cluster.pids,
    pause: () => cluster.pause(),
    resume: () => cluster.resume(),
    measure: ({ callers, commandBytes = COMMAND_BYTES }, seconds) => cluster.load({ callers, seconds, commandBytes }),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

export function startBareServer(place: SystemOptions): Promise<System> {
  return startPrograms(place, async (group) => {
    const port = Number(await group.start({ command: process.execPath, args: [SERVER] }).nextLine())
    const load = new RedisBenchmark()
    return { measure: (workload, seconds) => load.measure(port, workload, seconds) }
  })
}
