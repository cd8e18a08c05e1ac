// Runs the Atlas KV example server with its defaults: three processes, with redis-benchmark against the leader.
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../test/support/free-addresses.js'
import type { Program } from './program.js'
import { startPrograms } from './program-group.js'
import { RedisBenchmark } from './redis-benchmark.js'
import { pollUntil, serverInfo } from './server-info.js'
import { NODES, type SystemOptions, type System } from './system.js'

/** The unbundled entry point, not the bundle that `bin` starts, because profiles attribute time by file. */
const program = join(fileURLToPath(new URL('../../..', import.meta.url)), 'examples/atlas-kv/dist/main.js')

export function startAtlas(place: SystemOptions): Promise<System> {
  return startPrograms(place, async (group) => {
    const ports = await freePorts(2 * NODES)
    const nodes = Array.from({ length: NODES }, (_, position) => ({
      id: `node-${position + 1}`,
      resp: ports[position] ?? 0,
      raft: ports[position + NODES] ?? 0,
    }))
    const programs = new Map<number, Program>()
    for (const { id, resp, raft } of nodes) {
      const peers = nodes.filter((node) => node.id !== id).map((node) => `${node.id}:127.0.0.1:${node.raft}`)
      const flags = {
        'raft-node-id': id,
        listen: `127.0.0.1:${resp}`,
        'raft-addr': `127.0.0.1:${raft}`,
        'raft-peers': peers.join(','),
        'data-dir': group.directory(id),
      }
      const args = [program, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)]
      programs.set(resp, group.start({ command: process.execPath, args, isNode: true }))
    }
    const leader = () =>
      pollUntil(
        'Atlas has no leader',
        () => leaderOf(nodes),
        () => group.checkAlive(),
      )
    const load = new RedisBenchmark()
    let profiled = await leader()
    return {
      // Leadership may have changed since the last measurement if the machine was busy.
      measure: async (workload, seconds) => load.measure(await leader(), workload, seconds),
      leaderAndFollower: async () => {
        const leads = programs.get(await leader()) as Program
        return [leads, [...programs.values()].find((each) => each !== leads) as Program]
      },
      profile: async (file) => {
        if (file === null) profiled = await leader()
        await programs.get(profiled)?.profile(file)
      },
    }
  })
}

/** Resolves with the leader's port if all nodes agree on the leader, otherwise null. */
async function leaderOf(nodes: readonly { readonly id: string; readonly resp: number }[]): Promise<number | null> {
  const infos = await Promise.all(nodes.map(({ resp }) => serverInfo(resp, 'raft')))
  const [leader, ...others] = new Set(infos.map((info) => info?.get('raft_leader') ?? ''))
  return others.length > 0 ? null : (nodes.find(({ id }) => id === leader)?.resp ?? null)
}
