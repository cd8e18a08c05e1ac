// Measures write unavailability after a leader failure, until the first write through another node commits. Peers
// detect a killed leader from its closed connections, but get no such signal when it is paused or partitioned.
import { Cluster } from '../cluster/cluster.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { FaultName, OptionsOf } from './options.js'
import { orderForRound, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'

const NODES = 3

interface Fault {
  readonly name: string
  readonly strike: (cluster: Cluster, leader: string) => unknown
  readonly repair: (cluster: Cluster, leader: string) => unknown
}

const FAULTS: { readonly [F in FaultName]: Fault } = {
  kill: {
    name: 'SIGKILL of the leader',
    strike: (cluster, leader) => cluster.kill(leader),
    repair: (cluster, leader) => cluster.restart(leader, { untilReady: false }),
  },
  stop: {
    name: 'SIGSTOP of the leader',
    strike: (cluster, leader) => cluster.pause(leader),
    repair: (cluster, leader) => cluster.resume(leader),
  },
  cut: {
    name: "the leader's links are cut",
    strike: (cluster, leader) => cluster.cut(leader),
    repair: (cluster) => cluster.heal(),
  },
}

export async function failoverBenchmark(options: OptionsOf<'failover'>, progress: Progress): Promise<Result> {
  const { directory, rounds, store, faults } = options
  const times = new Map<FaultName, number[]>(faults.map((fault) => [fault, []]))
  // Route traffic through relays only if links will be cut.
  await using cluster = await Cluster.start({ nodes: NODES, store, directory, hasLinks: faults.includes('cut') })
  await cluster.load({ callers: 16, seconds: 1 })
  for (let round = 1; round <= rounds; round += 1) {
    for (const fault of orderForRound(faults, round)) {
      const ms = await failover(cluster, fault)
      progress(`round ${round} of ${rounds}: ${FAULTS[fault].name}: ${ms.toFixed(0)} ms`)
      times.get(fault)?.push(ms)
    }
  }
  const rows = faults.map((fault) => [store, FAULTS[fault].name, ...spreadCells(times.get(fault) ?? [])])
  const killed = times.get('kill') ?? []
  const notes = ['Three processes on one machine, election timeout 500 ms, heartbeat 100 ms: the defaults.']
  return {
    notes: [...notes, CODEC_NOTE, `An outage ends when a write through another node commits; ${rounds} rounds.`],
    tables: [
      {
        title: 'Write outage, ms',
        columns: ['store', 'fault', 'median', 'shortest', 'longest'],
        rows,
        shownIn: 'summary',
      },
    ],
    figures:
      killed.length === 0
        ? {}
        : {
            'failover-after-SIGKILL-median-ms': median(killed),
            'failover-after-SIGKILL-worst-ms': Math.max(...killed),
          },
  }
}

/** Measures one failover, in ms. Resolves after the cluster has recovered. */
export async function failover(cluster: Cluster, faultName: FaultName): Promise<number> {
  const fault = FAULTS[faultName]
  const { leader } = cluster
  const began = performance.now()
  await untilCommit(cluster, fault)
  const ms = performance.now() - began
  await fault.repair(cluster, leader)
  await cluster.waitUntilHealthy()
  return ms
}

/** Injects the fault into the leader. Resolves when a write through another node is committed. */
async function untilCommit(cluster: Cluster, { strike }: Fault): Promise<void> {
  const { leader, followers } = cluster
  await strike(cluster, leader)
  // Try both followers, because a client can't know which will become the leader.
  await Promise.any(followers.map((id) => cluster.request(id, 'firstCommit', {})))
}
