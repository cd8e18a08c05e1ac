// One simple message of each type, used by the wire format tests and as fuzzer samples.
import type { Message } from '../../../../dist/core/index.js'

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values)

/** One small message of each type, with distinct values in the fields of each message. */
export const samples: { readonly [M in Message as M['type']]: M } = {
  preVote: { type: 'preVote', term: 7, round: 3, lastLogIndex: 12, lastLogTerm: 6 },
  preVoteResponse: { type: 'preVoteResponse', term: 7, round: 3, voteGranted: true },
  requestVote: { type: 'requestVote', term: 7, lastLogIndex: 12, lastLogTerm: 6, leadershipTransfer: true },
  requestVoteResponse: { type: 'requestVoteResponse', term: 7, voteGranted: false },
  appendEntries: {
    type: 'appendEntries',
    term: 7,
    addedAt: 2,
    prevLogIndex: 9,
    prevLogTerm: 5,
    leaderCommit: 8,
    entries: [
      { index: 10, term: 6, type: 'noop', timestamp: 1_700_000_000_000, data: bytes() },
      { index: 11, term: 7, type: 'command', timestamp: 1_700_000_000_000.5, data: bytes(1, 2, 3) },
    ],
  },
  appendEntriesResponse: {
    type: 'appendEntriesResponse',
    term: 7,
    addedAt: 2,
    outcome: 'mismatch',
    index: 9,
    hintIndex: 8,
    hintTerm: 4,
  },
  heartbeat: {
    type: 'heartbeat',
    term: 7,
    addedAt: 2,
    prevLogIndex: 9,
    prevLogTerm: 5,
    leaderCommit: 8,
    round: 41,
    sentMs: 1234.5,
    echoMs: -1,
    echoBoot: 3,
    quorumAgeMs: 0.25,
    leaseMs: 500.5,
  },
  heartbeatResponse: {
    type: 'heartbeatResponse',
    term: 7,
    addedAt: 2,
    round: 41,
    index: -1,
    sentMs: 99.75,
    boot: 3,
    echoMs: 1234.5,
    leaseMs: 500.5,
  },
  proposeRequest: {
    type: 'proposeRequest',
    term: 7,
    boot: 3,
    number: 17,
    entryType: 'command',
    commands: [bytes(9, 8), bytes()],
  },
  proposeResponse: {
    type: 'proposeResponse',
    term: 7,
    boot: 3,
    number: 17,
    refusal: 'overloaded',
    firstIndex: 10,
    entryTerm: 6,
  },
  replicasRequest: { type: 'replicasRequest', term: 7, boot: 3, number: 17, index: 9 },
  replicasResponse: { type: 'replicasResponse', term: 7, boot: 3, number: 17, count: 2 },
  stateVersionRequest: { type: 'stateVersionRequest', term: 7, addedAt: 2 },
  stateVersionResponse: { type: 'stateVersionResponse', term: 7, addedAt: 2, boot: 3, version: 2 },
  digestRequest: { type: 'digestRequest', term: 7, index: 9, outvotedAt: 3 },
  digestResponse: { type: 'digestResponse', term: 7, index: 9, digest: 'd1' },
  spaceReport: { type: 'spaceReport', term: 7, isAnnouncement: true, isFull: false, spareBytes: 5_000 },
  supportReport: { type: 'supportReport', term: 7, version: 2, withoutCommands: 'a', parts: 'a,b' },
  unansweredForward: { type: 'unansweredForward', term: 7, sizeBytes: 5_000 },
  traceContext: { type: 'traceContext', term: 7, boot: 3, number: 17, position: 1, parent: '00-1-2-01' },
  channelBatch: {
    type: 'channelBatch',
    ...{ term: 0, boot: 3, link: 2, sentBytes: 900, wantsReceipt: true },
    ...{ name: 'news', confirmed: 4, first: 6, items: [Uint8Array.from([9, 8]), Uint8Array.from([7])] },
  },
  channelReceipt: { type: 'channelReceipt', term: 0, boot: 3, link: 2, sentBytes: 900, name: 'news', last: 7 },
  readIndexRequest: { type: 'readIndexRequest', term: 7, boot: 3, number: 17, byLease: true },
  readIndexResponse: { type: 'readIndexResponse', term: 7, boot: 3, number: 17, readIndex: -1 },
  timeoutNow: { type: 'timeoutNow', term: 7 },
  installSnapshot: {
    type: 'installSnapshot',
    term: 7,
    addedAt: 2,
    transfer: 5,
    meta: {
      lastIncludedIndex: 12,
      lastIncludedTerm: 6,
      lastIncludedTimestamp: 1_700_000_000_000,
      configurationIndex: 3,
      configuration: {
        members: [
          { id: 'a', address: 'h:1', suffrage: 'voter', metadata: { rack: 'r1', zone: 'z' } },
          { id: 'b', address: 'h:2', suffrage: 'learner' },
        ],
        votersOutgoing: [{ id: 'c', address: 'h:3', suffrage: 'voter', metadata: {} }],
      },
    },
    digest: new Uint8Array(32).fill(0xd1),
    sizeBytes: 20,
    offset: 16,
    chunk: bytes(1, 2, 3),
    chunkCrc: 0x55bc_801d,
  },
  installSnapshotResponse: {
    type: 'installSnapshotResponse',
    term: 7,
    addedAt: 2,
    transfer: 5,
    outcome: 'installed',
    offset: 0,
    index: 12,
  },
  membershipRequest: {
    type: 'membershipRequest',
    term: 7,
    boot: 3,
    number: 17,
    change: { type: 'add', members: [{ id: 'd', address: 'd:1', suffrage: 'learner', metadata: { zone: 'b' } }] },
    force: true,
  },
  membershipResponse: {
    type: 'membershipResponse',
    term: 7,
    boot: 3,
    number: 17,
    outcome: 'done',
    problem: '',
    member: '',
    index: 9,
    lastIndex: 0,
    configuration: {
      members: [{ id: 'd', address: 'd:1', suffrage: 'voter', storeId: 's', addedAt: 2 ** 32 + 5 }],
      votersOutgoing: [{ id: 'a', address: 'a:1', suffrage: 'voter' }],
    },
  },
}

/**
 * An AppendEntries with only command entries. This is by far the most common case, and has its own encode and decode
 * path.
 */
export const commandsOnly: Extract<Message, { readonly type: 'appendEntries' }> = {
  ...samples.appendEntries,
  entries: [
    { index: 10, term: 6, type: 'command', timestamp: 1_700_000_000_000, data: bytes(1, 2, 3) },
    { index: 11, term: 7, type: 'command', timestamp: 1_700_000_000_000.5, data: bytes() },
  ],
}
