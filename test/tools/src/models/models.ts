// The models for `npm run modelcheck`, each explored exhaustively. The deep tier is too slow to run on every push.
import type { Model, Start, StartDisk } from '../../../../dist/testing/model-checker/model.js'
import { INTERRUPTED_CHANGES } from './interrupted-changes.js'

/** Default settings for all models. */
export const COMMON: Omit<Model, 'name' | 'description'> = {
  voters: 3,
  learners: 0,
  maxTerm: 2,
  lastTermReplicates: true,
  maxEntries: 0,
  crashes: 0,
  programs: [],
  wipes: false,
  oldDisks: [],
  reads: 0,
  leases: 0,
  changes: [],
  maxChanges: 0,
  transfers: false,
  snapshotters: [],
  candidates: null,
  preVote: 'assumed',
  disks: 'instant',
  heartbeats: 'lost',
  start: { type: 'disks', disks: [] },
  resends: true,
  sendsEagerly: false,
  appendEntries: 1,
  inflightMessages: 1,
  maxStates: 30_000_000,
}

/**
 * Base for the lease models: the leader requests lease promises until it is replaced, and its successor is never
 * replaced.
 */
const LEASED = { ...COMMON, start: { type: 'led' }, heartbeats: 'beforeLastTerm', leases: 2, resends: false } as const

/** Base for the version models: the first node leads and requests state machine versions along with its heartbeats. */
const VERSIONED = {
  ...COMMON,
  start: { type: 'elected', disks: [], leader: 0, voters: [0, 1] },
  maxTerm: 1,
  candidates: [0],
  heartbeats: 'any',
  resends: false,
} as const

/** Figure 8 (c): node a led term 1 and node c led term 2, and neither replicated its entry. */
const FIGURE_8: readonly StartDisk[] = [
  { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1] },
  { hardState: { currentTerm: 2, votedFor: 'c' }, terms: [] },
  { hardState: { currentTerm: 2, votedFor: 'c' }, terms: [2] },
]

/** A smaller figure 7: all nodes hold the entry of term 1, and two of them hold different entries after it. */
const FIGURE_7: readonly StartDisk[] = [
  { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1, 1] },
  { hardState: { currentTerm: 2, votedFor: 'b' }, terms: [1, 2] },
  { hardState: { currentTerm: 2, votedFor: 'b' }, terms: [1] },
]

/** Node a accepted a command that it did not replicate. */
const LEFT_BEHIND: readonly StartDisk[] = [
  { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1, 1] },
  { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1] },
  { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1] },
]

const LED: Start = { type: 'led' }

const LED_BY_A: StartDisk = { hardState: { currentTerm: 1, votedFor: 'a' }, terms: [1] }

/** Node a appended the removal of d without replicating it, and has since started an election. */
const HALF_REMOVED: readonly StartDisk[] = [
  { hardState: { currentTerm: 2, votedFor: 'a' }, terms: [1, 1], configurations: [{ index: 2, voters: [0, 1, 2] }] },
  LED_BY_A,
  LED_BY_A,
  LED_BY_A,
]

/** Node c led term 2, and neither c nor a replicated its entries. */
const DIVERGED: readonly StartDisk[] = [
  { hardState: { currentTerm: 2, votedFor: 'a' }, terms: [1] },
  { hardState: { currentTerm: 2, votedFor: 'c' }, terms: [] },
  { hardState: { currentTerm: 2, votedFor: 'c' }, terms: [2, 2] },
]

/** Node c led term 1 and did not replicate its entry. */
const DEPOSED: readonly StartDisk[] = [
  { hardState: { currentTerm: 1, votedFor: 'c' }, terms: [] },
  { hardState: { currentTerm: 1, votedFor: 'c' }, terms: [] },
  { hardState: { currentTerm: 1, votedFor: 'c' }, terms: [1] },
]

/** Base for the disk rollback models. The last term's leader is never replaced, so only its election is explored. */
const ROLLED_BACK = {
  ...COMMON,
  heartbeats: 'beforeLastTerm',
  lastTermReplicates: false,
  resends: false,
  sendsEagerly: true,
} as const

/**
 * Shared settings for the models of ReadIndex requests. Heartbeats are lost in these models, so no heartbeat round ever
 * confirms a read.
 */
const REQUESTED = { ...COMMON, start: LED, reads: 1, candidates: [1], resends: false } as const

/** Models explored on every push, roughly slowest first. */
export const MODELS: readonly Model[] = [
  {
    ...COMMON,
    name: 'figure-8',
    description: 'from figure 8 (c): entries of earlier terms',
    start: { type: 'disks', disks: FIGURE_8 },
    maxTerm: 4,
  },
  {
    ...COMMON,
    name: 'replication',
    description: 'logs that differ, slow disks and a crash: truncation, overlapping writes, late completions',
    start: { type: 'disks', disks: FIGURE_7 },
    maxTerm: 3,
    crashes: 1,
    disks: 'slow',
  },
  ...INTERRUPTED_CHANGES.map((bounds) => ({ ...COMMON, ...bounds })),
  {
    ...COMMON,
    name: 'pre-vote',
    description: 'PreVote, CheckQuorum and stickiness, with links that work one way or not at all',
    start: LED,
    preVote: 'real',
    heartbeats: 'any',
  },
  {
    ...ROLLED_BACK,
    name: 'old-disk',
    description: "a follower's disk forgets its vote or its acknowledgement, and a deposed leader campaigns",
    start: { type: 'elected', disks: DEPOSED, leader: 0, voters: [0, 1] },
    maxTerm: 3,
    candidates: [2],
    oldDisks: [1],
  },
  {
    ...ROLLED_BACK,
    name: 'old-disk-leader',
    description: "the leader's own disk forgets its entry or its whole term, and it or a follower campaigns",
    start: { type: 'elected', disks: [], leader: 0, voters: [0, 1] },
    candidates: [0, 1],
    oldDisks: [0],
  },
  {
    ...COMMON,
    name: 'read-index',
    description: 'a read on any node while the leader changes and answers come late',
    start: LED,
    reads: 1,
    heartbeats: 'any',
    resends: false,
  },
  {
    ...REQUESTED,
    name: 'read-requests',
    description: "two reads that only a follower's request can confirm, while the leader changes",
    reads: 2,
    maxEntries: 2,
  },
  {
    ...REQUESTED,
    name: 'read-requests-learner',
    description: 'a read on a learner that still follows a replaced leader',
    learners: 1,
  },
  {
    ...REQUESTED,
    name: 'read-requests-lost-disk',
    description: 'a voter elects a new leader, loses its disk, and asks the old leader for a read index',
    maxEntries: 2,
    crashes: 1,
    wipes: true,
  },
  {
    ...COMMON,
    name: 'catch-up',
    description: 'an entry that nobody else has, and heartbeats that overtake what replaces it',
    start: { type: 'disks', disks: LEFT_BEHIND },
    heartbeats: 'any',
  },
  {
    ...COMMON,
    name: 'elections',
    description: 'the first election, slow disks and two crashes: votes and terms survive what they promised',
    maxTerm: 1,
    maxEntries: 2,
    crashes: 2,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'joint',
    description: 'from two voters to two others by joint consensus, slow disks and a crash',
    voters: 2,
    learners: 2,
    start: LED,
    changes: [[2, 3]],
    maxChanges: 1,
    candidates: [1],
    lastTermReplicates: false,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'joint-to-one',
    description: 'from three voters to one by joint consensus, slow disks and a crash',
    start: LED,
    changes: [[0]],
    maxChanges: 1,
    lastTermReplicates: false,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'single-change',
    description: 'two leaders, and each takes another one of four voters out (raft-dev 2015)',
    voters: 4,
    start: { type: 'disks', disks: HALF_REMOVED },
    changes: [[1, 2, 3]],
    maxChanges: 1,
    maxTerm: 3,
    candidates: [0, 2],
    lastTermReplicates: false,
  },
  {
    ...COMMON,
    name: 'changes-in-a-row',
    description: 'three voters, of which one after the other leaves, or comes back',
    start: LED,
    changes: [[0, 1], [0, 2], [0]],
    maxChanges: 2,
    lastTermReplicates: false,
  },
  {
    ...COMMON,
    name: 'transfer',
    description: 'a leader hands over to anybody, and gives that up, while TimeoutNow comes late or twice',
    start: LED,
    transfers: true,
    preVote: 'real',
  },
  {
    ...COMMON,
    name: 'transfer-slow',
    description: 'the same with a command, slow disks and a crash',
    start: LED,
    transfers: true,
    maxEntries: 2,
    lastTermReplicates: false,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'snapshot',
    description: 'a leader that compacts sends its snapshot to those that are behind, while entries are on their way',
    start: { type: 'disks', disks: DIVERGED },
    maxTerm: 3,
    maxEntries: 3,
    snapshotters: [0],
    candidates: [0],
    appendEntries: 3,
  },
  {
    ...COMMON,
    name: 'snapshot-crash',
    description:
      'the same without the command, with slow disks and a crash, also between a snapshot and the reset of the log',
    start: { type: 'disks', disks: DIVERGED },
    maxTerm: 3,
    snapshotters: [0, 1, 2],
    candidates: [0],
    appendEntries: 3,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...LEASED,
    name: 'lease',
    description: 'promises are given, answered late and over, while anybody campaigns and any node with a lease reads',
  },
  {
    ...LEASED,
    name: 'lease-slow',
    description: 'one campaigns, with slow disks and a crash: a promise binds the next life too',
    candidates: [1],
    crashes: 1,
    disks: 'slow',
  },
  {
    ...LEASED,
    name: 'lease-transfer',
    description: 'a leader with a lease hands over, while halves of leases are left',
    candidates: [1],
    transfers: true,
    leases: 1,
  },
  {
    ...LEASED,
    name: 'lease-change',
    description: 'a leader with a lease takes a voter out, or itself, while another one campaigns',
    candidates: [1],
    changes: [
      [0, 1],
      [1, 2],
    ],
    maxChanges: 1,
    leases: 1,
  },
  {
    ...COMMON,
    name: 'founding',
    description: 'one of three creates the cluster, and a node crashes at any moment',
    start: { type: 'unfounded' },
    candidates: [0],
    crashes: 1,
    // The other members become voters only once they have confirmed a heartbeat round.
    heartbeats: 'any',
    resends: false,
    sendsEagerly: true,
  },
  {
    ...COMMON,
    name: 'lost-disk',
    description: 'a member loses its disk with what it acknowledged, and another one campaigns',
    start: LED,
    maxEntries: 2,
    crashes: 1,
    wipes: true,
  },
  {
    ...VERSIONED,
    name: 'versions',
    description: 'a leader raises the version of the state machine, while restarts bring the older program back',
    programs: [2, 1],
    crashes: 1,
  },
  {
    ...VERSIONED,
    name: 'versions-newer',
    description:
      'two nodes restart with the newer program, one after the other, while leaders ask and answers come late',
    voters: 2,
    programs: [1, 2],
    candidates: null,
    maxTerm: 2,
    crashes: 2,
  },
  {
    ...VERSIONED,
    name: 'versions-change',
    description:
      'one of two voters takes the other one out, before or after the version is raised, and may run the older program',
    voters: 2,
    programs: [2, 1],
    crashes: 1,
    changes: [[1]],
    maxChanges: 1,
    candidates: [1],
    maxTerm: 2,
  },
  { ...COMMON, name: 'four-voters', description: 'two halves, none of which is a majority', voters: 4, start: LED },
  {
    ...COMMON,
    name: 'two-voters',
    description: 'everybody is needed for everything',
    voters: 2,
    maxEntries: 1,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'one-voter',
    description: 'a cluster of one, whose own disk is every majority',
    voters: 1,
    maxTerm: 3,
    maxEntries: 3,
    crashes: 2,
    reads: 2,
    disks: 'slow',
    heartbeats: 'any',
  },
]

/** Additional models explored with `--deep`, after the others. */
export const DEEP_MODELS: readonly Model[] = [
  {
    ...COMMON,
    name: 'replication-slow',
    description: 'two elections from nothing, a command, slow disks and a crash',
    maxEntries: 1,
    crashes: 1,
    disks: 'slow',
  },
  {
    ...COMMON,
    name: 'read-index-commands',
    description: 'a read on any node and two elections from nothing',
    maxEntries: 1,
    reads: 1,
    heartbeats: 'any',
  },
]

/** Looks up a model by name in both tiers. */
export function findModel(name: string): Model | undefined {
  return [...MODELS, ...DEEP_MODELS].find((model) => model.name === name)
}
