// Measures the leader's memory per in-flight proposal. The followers are paused, so nothing commits, and all heap and
// buffer growth comes from the proposals.
import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { HoldRequest } from '../cluster/calls.js'
import { Cluster } from '../cluster/cluster.js'
import type { OptionsOf } from './options.js'
import { heapSummary, readHeapProfile } from '../measure/heap-profile.js'
import { type Progress, type Result, spreadCells } from '../measure/rounds.js'

const NODES = 3
/** Command size of the main figure and the heap profile, in bytes. */
const USUAL_COMMAND_BYTES = 256
/** Maximum total size of the pending proposals, in bytes: half of a leader's default limit. */
const MAX_BYTES = 32 * 1024 * 1024

export async function memoryBenchmark(options: OptionsOf<'memory'>, progress: Progress): Promise<Result> {
  const { directory, rounds, store, proposals, sizes } = options
  const all = new Map<number, number[]>()
  await using cluster = await Cluster.start({ nodes: NODES, store, directory })
  await cluster.load({ callers: 64, seconds: 1 })
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const commandBytes of sizes) {
      const bytes = await held(cluster, { proposals, commandBytes })
      all.set(commandBytes, [...(all.get(commandBytes) ?? []), bytes])
    }
  }
  const profile = resolve(directory, 'profiles/memory.heapprofile')
  mkdirSync(dirname(profile), { recursive: true })
  await held(cluster, { proposals, commandBytes: USUAL_COMMAND_BYTES, profile })
  progress(`heap profile: ${heapSummary(readHeapProfile(profile))}`)
  const above = (size: number) => (all.get(size) ?? []).map((bytes) => bytes - 2 * size)
  const rows = sizes.map((size) => [size, ...spreadCells(all.get(size) ?? []), spreadCells(above(size))[0]])
  const columns = ['command B', 'retained B', 'lowest', 'highest', 'B beyond two copies of the command']
  return {
    notes: [
      `${store} store, up to ${proposals} proposals pending while the followers are paused; medians of ${rounds} rounds.`,
    ],
    tables: [{ title: 'Memory of a proposal in flight', columns, rows }],
    figures: { 'memory-in-flight-above-payload-B': spreadCells(above(USUAL_COMMAND_BYTES))[0] },
  }
}

/**
 * Measures the bytes retained per proposal while the followers are paused. Resolves after the cluster has recovered.
 */
async function held(cluster: Cluster, request: Omit<HoldRequest, 'on'>): Promise<number> {
  const { leader, followers } = cluster
  const proposals = Math.min(request.proposals, Math.floor(MAX_BYTES / request.commandBytes))
  for (const id of followers) cluster.pause(id)
  const bytes = await cluster.request(leader, 'hold', { ...request, proposals })
  for (const id of followers) cluster.resume(id)
  await cluster.waitUntilHealthy()
  return bytes
}
