// Runs this library embedded in a program, with the load generated in the leader's process.
import { Cluster } from '../cluster/cluster.js'
import type { Store } from '../cluster/stores.js'
import { COMMAND_BYTES, NODES, type SystemOptions, type System } from './system.js'

export async function startHelios(store: Store, { directory }: SystemOptions): Promise<System> {
  const cluster = await Cluster.start({ nodes: NODES, store, directory })
  const nodes = [cluster.leader, ...cluster.followers]
  let profiled = ''
  return {
    pids: cluster.pids,
    pause: () => nodes.forEach((id) => cluster.pause(id)),
    resume: () => nodes.forEach((id) => cluster.resume(id)),
    measure: async ({ callers }, seconds) => {
      // Leadership may have changed since the last measurement if the machine was busy.
      await cluster.waitUntilHealthy()
      return await cluster.load({ callers, seconds, commandBytes: COMMAND_BYTES })
    },
    profile: (file) => {
      if (file === null) profiled = cluster.leader
      return cluster.request(profiled, 'profile', { file })
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}
