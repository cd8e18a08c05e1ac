// Releases of the embedding guide's service, with the mistakes and options that the divergence how-to speaks of.
import { expect } from 'vitest'
import { typedSamplesIn } from './typed-samples.js'

/** What each release's `apply` adds to a balance. The guide's own adds `amount`. */
const CREDITS = {
  right: 'amount',
  fee: '(amount * 9) / 10',
  // These pass the replay of a log that has no command for that account yet.
  feeForBob: "(account === 'bob' ? (amount * 9) / 10 : amount)",
  randomForBob: "(account === 'bob' ? Math.floor(Math.random() * 1e12) : amount)",
} as const

export interface Release {
  readonly credit: keyof typeof CREDITS
  readonly onDivergence?: 'report'
  /** Whether the accounts are one of the `states` of `openCluster`. */
  readonly isCluster?: boolean
}

/** Writes a release's program, and returns its folder. Its short election timeout makes comparisons frequent. */
export function releaseOf(page: string, { credit, onDivergence, isCluster = false }: Release): string {
  const options = JSON.stringify({ electionTimeoutMs: 250, heartbeatIntervalMs: 50, onDivergence })
  const edits: Edit[] = [
    ['?? 0) + amount', `?? 0) + ${CREDITS[credit]}`],
    ...(isCluster ? clusterEdits(options) : [['new RaftNode({', `new RaftNode({ ...${options},`] as const]),
  ]
  let text = page
  for (const [before, after] of edits) {
    expect(text).toMatch(before)
    text = text.replace(before, after)
  }
  return typedSamplesIn(text)
}

type Edit = readonly [before: string | RegExp, after: string]

function clusterEdits(nodeOptions: string): readonly Edit[] {
  const opening = `const cluster = await openCluster({
  id,
  listen,
  members: Object.fromEntries(firstMembers.map((member) => [member.id, member.address])),
  join: firstMembers.map(({ address }) => address),
  directory: './accounts/' + id,
  aliveMs: 3000,
  states: { accounts },
  node: { ...${nodeOptions}, logger: consoleLogger('warn') },
})
const { node } = cluster
`
  return [
    ["import { walStorage } from 'helios-raft/wal'", "import { openCluster } from 'helios-raft/cluster'"],
    [/const node = new RaftNode\(\{[^]*?^\}\)\n/m, opening],
    ['node.stop().then', 'cluster.close().then'],
    ['adminHandler(node,', 'adminHandler(cluster,'],
    ['await node.start()\n\nasync function handle', '\nasync function handle'],
    [/\(await node\.propose(\(\{ account.*)\)\.result/, "cluster.state('accounts').propose$1"],
  ]
}
