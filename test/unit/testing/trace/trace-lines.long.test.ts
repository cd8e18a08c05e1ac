import { afterAll, describe, expect, it } from 'vitest'
import type { Message } from '../../../../src/core/index.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'
import { LIBRARY_VERSION } from '../../../../src/testing/trace/library-version.js'

type Fields = Record<string, unknown>

/** Every field of every message. The compiler checks this table against `messages.ts`. */
const MESSAGE_FIELDS: { readonly [Type in Message['type']]: readonly (keyof Extract<Message, { type: Type }>)[] } = {
  preVote: ['type', 'term', 'round', 'lastLogIndex', 'lastLogTerm'],
  preVoteResponse: ['type', 'term', 'round', 'voteGranted'],
  requestVote: ['type', 'term', 'lastLogIndex', 'lastLogTerm', 'leadershipTransfer'],
  requestVoteResponse: ['type', 'term', 'voteGranted'],
  appendEntries: [
    'type',
    'term',
    'addedAt',
    'prevLogIndex',
    'prevLogTerm',
    'leaderCommit',
    'entries',
    'prevTermTimestamp',
  ],
  appendEntriesResponse: ['type', 'term', 'addedAt', 'outcome', 'index', 'hintIndex', 'hintTerm'],
  heartbeat: [
    ...(['type', 'term', 'addedAt', 'prevLogIndex', 'prevLogTerm', 'leaderCommit', 'round'] as const),
    ...(['sentMs', 'echoMs', 'echoBoot', 'quorumAgeMs', 'leaseMs'] as const),
  ],
  heartbeatResponse: ['type', 'term', 'addedAt', 'round', 'index', 'sentMs', 'boot', 'echoMs', 'leaseMs'],
  proposeRequest: ['type', 'term', 'boot', 'number', 'entryType', 'commands', 'timeoutMs'],
  proposeResponse: ['type', 'term', 'boot', 'number', 'refusal', 'firstIndex', 'entryTerm'],
  replicasRequest: ['type', 'term', 'boot', 'number', 'index'],
  replicasResponse: ['type', 'term', 'boot', 'number', 'count'],
  digestRequest: ['type', 'term', 'index', 'outvotedAt'],
  digestResponse: ['type', 'term', 'index', 'digest'],
  digestProgress: ['type', 'term', 'index', 'lastApplied'],
  digestCheckRequest: ['type', 'term', 'index'],
  digestVerdict: ['type', 'term', 'index', 'number', 'outcome', 'hashes'],
  spaceReport: ['type', 'term', 'isAnnouncement', 'isFull', 'spareBytes'],
  supportReport: ['type', 'term', 'version', 'withoutCommands', 'parts'],
  unansweredForward: ['type', 'term', 'sizeBytes'],
  traceContext: ['type', 'term', 'boot', 'number', 'position', 'parent'],
  channelBatch: ['type', 'term', 'boot', 'link', 'sentBytes', 'wantsReceipt', 'name', 'confirmed', 'first', 'items'],
  channelReceipt: ['type', 'term', 'boot', 'link', 'sentBytes', 'name', 'last'],
  stateVersionRequest: ['type', 'term', 'addedAt'],
  stateVersionResponse: ['type', 'term', 'addedAt', 'boot', 'version'],
  readIndexRequest: ['type', 'term', 'boot', 'number', 'byLease'],
  readIndexResponse: ['type', 'term', 'boot', 'number', 'readIndex'],
  timeoutNow: ['type', 'term'],
  installSnapshot: [
    ...(['type', 'term', 'addedAt', 'transfer', 'meta', 'digest', 'sizeBytes', 'offset', 'chunk', 'chunkCrc'] as const),
  ],
  installSnapshotResponse: ['type', 'term', 'addedAt', 'transfer', 'outcome', 'offset', 'index'],
  membershipRequest: ['type', 'term', 'boot', 'number', 'change', 'force'],
  membershipResponse: [
    ...(['type', 'term', 'boot', 'number', 'outcome', 'problem'] as const),
    ...(['member', 'index', 'lastIndex', 'configuration'] as const),
  ],
}

const STEPS = [
  'init',
  'tick',
  'timeout',
  'receive',
  'propose',
  'persist',
  'apply',
  'read',
  'peerStatus',
  'send',
  'becomePreCandidate',
  'becomeCandidate',
  'becomeLeader',
  'becomeFollower',
  'append',
  'commit',
  'configuration',
  'start',
  'restart',
  'crash',
  'durable',
  'fault',
  'stateMachineApplied',
  'invoke',
  'return',
  'end',
]

const STATE_FIELDS = [
  'currentTerm',
  'votedFor',
  'role',
  'leaderId',
  'commitIndex',
  'lastApplied',
  'lastIndex',
  'lastTerm',
  'persisted',
  'voters',
  'votersOutgoing',
  'grants',
  'preVotes',
  'peers',
]

/** These runs have no leadership transfer, membership change, replica count, version upgrade or log compaction. */
function isExpected(type: string): boolean {
  return !/^(timeoutNow|membership|replicas|stateVersion|digest|traceContext|spaceReport|supportReport|unanswered|channel|installSnapshot)/.test(
    type,
  )
}

/** A seed whose run is short and contains every kind of step and message. */
const RICH_SEED = 22n

/** Cached, because several tests read the same runs. */
const traces = new Map<bigint, readonly Fields[]>()
afterAll(() => traces.clear())

async function linesOf(seed: bigint): Promise<readonly Fields[]> {
  const known = traces.get(seed)
  if (known !== undefined) return known
  const lines: Fields[] = []
  await runSeed(seed, { onTrace: (line) => lines.push(JSON.parse(line) as Fields) })
  traces.set(seed, lines)
  return lines
}

describe('trace lines', () => {
  it('simulator traces cover every type of step, and record sent and received Raft messages with all their fields', async () => {
    const steps = new Set<string>()
    const sent = new Map<string, Set<string>>()
    const received = new Map<string, Set<string>>()
    const note = (seen: Map<string, Set<string>>, message: Fields): void => {
      const type = String(message['type'])
      seen.set(type, new Set([...(seen.get(type) ?? []), ...Object.keys(message)]))
    }
    const types = Object.keys(MESSAGE_FIELDS).filter(isExpected)
    const hasAll = (): boolean => STEPS.every((step) => steps.has(step)) && types.every((type) => received.has(type))
    for (let seed = RICH_SEED; seed < RICH_SEED + 6n && !hasAll(); seed++) {
      for (const line of (await linesOf(seed)).slice(1)) {
        steps.add(String(line['step']))
        if (line['step'] === 'send') note(sent, line['message'] as Fields)
        if (line['step'] === 'receive') note(received, (line['event'] as Fields)['message'] as Fields)
      }
    }
    expect(STEPS.filter((step) => !steps.has(step))).toEqual([])
    for (const [type, fields] of Object.entries(MESSAGE_FIELDS)) {
      if (!isExpected(type)) continue
      expect([...(sent.get(type) ?? [])].sort(), `sent ${type}`).toEqual([...fields].sort())
      expect([...(received.get(type) ?? [])].sort(), `received ${type}`).toEqual([...fields].sort())
    }
  }, 600_000)

  it("the lines of a simulator trace are numbered in time order, and a running node's lines include its state", async () => {
    const [header, ...lines] = await linesOf(RICH_SEED)
    expect(header).toMatchObject({
      format: 'helios-raft-trace',
      version: 1,
      library: LIBRARY_VERSION,
      seed: String(RICH_SEED),
      bug: null,
    })
    let atMs = 0
    lines.forEach((line, at) => {
      expect(line['number']).toBe(at + 2)
      expect(line['atMs']).toBeGreaterThanOrEqual(atMs)
      atMs = Number(line['atMs'])
      const { state } = line
      if (line['node'] === 'world') expect(state).toBeUndefined()
      else if (state !== null) expect(Object.keys(state as Fields)).toEqual(STATE_FIELDS)
    })
    expect(lines.at(-1)).toMatchObject({
      step: 'end',
      violation: null,
      traceHash: (await runSeed(RICH_SEED)).traceHash,
    })
  })

  it('when an append overwrites log entries, the simulator trace records the index of the truncation and the new entries', async () => {
    const truncated: Fields[] = []
    for (let seed = RICH_SEED; seed < RICH_SEED + 12n && truncated.length === 0; seed++) {
      for (const line of await linesOf(seed)) {
        if (line['step'] === 'append' && line['truncatesFrom'] !== null) truncated.push(line)
      }
    }
    const [line] = truncated
    const entries = line?.['entries'] as readonly Fields[]
    expect(line?.['truncatesFrom']).toBe(entries[0]?.['index'])
    expect(Object.keys(entries[0] as Fields)).toEqual(
      expect.arrayContaining(['index', 'term', 'type', 'timestamp', 'data']),
    )
  }, 600_000)

  it('enabling tracing does not change the result of a simulation', async () => {
    for (const seed of [3n, 4n]) {
      const lines: string[] = []
      const traced = await runSeed(seed, { onTrace: (line) => lines.push(line) })
      expect(lines.length).toBeGreaterThan(100)
      expect(traced).toEqual(await runSeed(seed))
    }
  })
})
