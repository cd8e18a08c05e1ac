// Runs this library embedded in a program, with the load generated in the leader's process.
import { Cluster, type ClusterOptions } from '../cluster/cluster.js'
import { COMMAND_BYTES, NODES, type System } from './system.js'

export async function startHelios(options: Omit<ClusterOptions, 'nodes'>): Promise<System> {
  const cluster = await Cluster.start({ ...options, nodes: NODES })
  const nodes = [cluster.leader, ...cluster.followers]
  let profiled = ''
  return {
    pids: cluster.pids,
    pause: () => nodes.forEach((id) => cluster.pause(id)),
    resume: () => nodes.forEach((id) => cluster.resume(id)),
    measure: async ({ callers, commandBytes = COMMAND_BYTES }, seconds) => {
      // Leadership may have changed since the last measurement if the machine was busy.
      await cluster.waitUntilHealthy()
      const { load, spent } = await cluster.loadWithUsage({ callers, seconds, commandBytes })
      return { ...load, fullCollections: spent.values().reduce((sum, usage) => sum + usage.fullCollections, 0) }
    },
    profile: (file) => {
      if (file === null) profiled = cluster.leader
      return cluster.request(profiled, 'profile', { file })
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}
