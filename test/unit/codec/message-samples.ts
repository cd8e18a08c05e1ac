// A fast-check arbitrary of all valid messages, for the tests of the wire format.
import * as fc from 'fast-check'
import type {
  AppendEntries,
  Configuration,
  InstallSnapshot,
  LogEntry,
  Member,
  Message,
} from '../../../src/core/index.js'

const EDGES = [0, 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 53 - 1]
const integer = fc.oneof(fc.maxSafeNat(), fc.constantFrom(...EDGES))
const integerOrNone = fc.oneof(integer, fc.constant(-1))
const milliseconds = fc.double({ min: 0, noNaN: true, noDefaultInfinity: true }).map((value) => value + 0)
const millisecondsOrNone = fc.oneof(milliseconds, fc.constant(-1))
const data = fc.uint8Array({ maxLength: 40 })

/** An AppendEntries whose entries follow prevLogIndex, with non-decreasing terms up to the message's term. */
const appendEntries: fc.Arbitrary<AppendEntries> = fc
  .record({
    prevLogIndex: fc.oneof(fc.nat(), fc.constantFrom(2 ** 32 - 2, 2 ** 53 - 20)),
    terms: fc.array(integer, { minLength: 2, maxLength: 8 }),
    addedAt: integer,
    leaderCommit: integer,
    parts: fc.array(fc.record({ type: fc.constantFrom('command', 'noop'), timestamp: milliseconds, data }), {
      maxLength: 6,
    }),
  })
  .map(({ prevLogIndex, terms, parts, ...rest }) => {
    const rising = terms.toSorted((one, other) => one - other)
    const entries: LogEntry[] = parts.map((part, place) => ({
      index: prevLogIndex + 1 + place,
      term: rising[Math.min(place + 1, rising.length - 1)]!,
      ...part,
    }))
    return {
      type: 'appendEntries',
      term: rising.at(-1)!,
      prevLogIndex,
      prevLogTerm: rising[0]!,
      entries,
      ...rest,
    } satisfies AppendEntries
  })

const name = fc.string({ unit: 'binary', maxLength: 6 })
const suffrage = fc.constantFrom('voter' as const, 'learner' as const)
const member = (id: string): fc.Arbitrary<Member> =>
  fc
    .record({
      address: name,
      suffrage,
      metadata: fc.option(fc.dictionary(name, name, { maxKeys: 3 }), { nil: undefined }),
    })
    .map(({ metadata, ...rest }) => ({ id, ...rest, ...(metadata === undefined ? {} : { metadata }) }))

/** An InstallSnapshot with at least one voter and a chunk within the snapshot's size. */
const installSnapshot: fc.Arbitrary<InstallSnapshot> = fc
  .record({
    others: fc.tuple(member('b'), member('c')),
    outgoing: fc.array(member('d'), { maxLength: 1 }),
    session: fc.record({ addedAt: integer, transfer: integer }),
    terms: fc.tuple(fc.integer({ min: 1, max: 2 ** 31 }), fc.nat()),
    index: fc.integer({ min: 1, max: 2 ** 31 }),
    lead: fc.nat(),
    lastIncludedTimestamp: milliseconds,
    digest: fc.uint8Array({ minLength: 32, maxLength: 32 }),
    offset: fc.oneof(fc.nat(), fc.constant(2 ** 40)),
    chunk: data,
    rest: fc.nat(),
    chunkCrc: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  })
  .map(({ others, outgoing, session, terms, index, lead, lastIncludedTimestamp, rest, ...fields }) => ({
    type: 'installSnapshot',
    ...session,
    term: terms[0] + terms[1],
    meta: {
      lastIncludedIndex: index,
      lastIncludedTerm: terms[0],
      lastIncludedTimestamp,
      configurationIndex: Math.max(0, index - lead),
      configuration: {
        members: [{ id: 'a', address: 'x', suffrage: 'voter' }, ...others],
        votersOutgoing: outgoing,
      },
    },
    sizeBytes: fields.offset + fields.chunk.length + rest,
    ...fields,
  }))

const forwarded = { term: integer, boot: integer, number: integer }
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined })
const anyMember: fc.Arbitrary<Member> = fc
  .record({
    id: fc.stringMatching(/^[A-Za-z0-9._-]{1,12}$/),
    address: fc.string({ unit: 'binary', maxLength: 12 }),
    suffrage: fc.constantFrom('voter', 'learner'),
    metadata: optional(
      fc.dictionary(fc.string({ maxLength: 5 }), fc.string({ maxLength: 5 }), { noNullPrototype: true }),
    ),
    storeId: optional(fc.string({ maxLength: 8 })),
    addedAt: optional(integer),
  })
  .map((fields) => Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never)
const members = fc.uniqueArray(anyMember, { minLength: 1, maxLength: 4, selector: ({ id }) => id })
/** Any valid configuration, which has at least one voter. */
export const arbConfiguration: fc.Arbitrary<Configuration> = fc.record({
  members: members.map(([first, ...rest]) => [{ ...first!, suffrage: 'voter' as const }, ...rest]),
  votersOutgoing: fc.oneof(fc.constant([]), members),
})
const changeOutcomes = ['progress', 'done', 'notLeader', 'pending', 'transferring', 'invalid', 'unreachable'] as const
const moreOutcomes = ['tooSlow', 'noQuorum', 'cancelled', 'steppedDown', 'diverged', 'unchecked'] as const

/** Any message that a node may send. */
export const arbMessage: fc.Arbitrary<Message> = fc.oneof(
  fc.record({
    type: fc.constant('preVote'),
    term: integer,
    round: integer,
    lastLogIndex: integer,
    lastLogTerm: integer,
  }),
  fc.record({
    type: fc.constant('requestVote'),
    term: integer,
    lastLogIndex: integer,
    lastLogTerm: integer,
    leadershipTransfer: fc.boolean(),
  }),
  fc.record({ type: fc.constant('timeoutNow'), term: integer }),
  fc.record({
    type: fc.constant('membershipRequest'),
    ...forwarded,
    change: fc.option(
      fc.record({ type: fc.constantFrom('add', 'update', 'promote', 'demote', 'remove', 'set'), members }),
    ),
    force: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('membershipResponse'),
    ...forwarded,
    outcome: fc.constantFrom(...changeOutcomes, ...moreOutcomes),
    problem: fc.string({ maxLength: 40 }),
    member: fc.string({ maxLength: 10 }),
    index: integer,
    lastIndex: integer,
    configuration: fc.option(arbConfiguration),
  }),
  fc.record({ type: fc.constant('preVoteResponse'), term: integer, round: integer, voteGranted: fc.boolean() }),
  fc.record({ type: fc.constant('requestVoteResponse'), term: integer, voteGranted: fc.boolean() }),
  appendEntries,
  fc.record({
    type: fc.constant('appendEntriesResponse'),
    term: integer,
    addedAt: integer,
    outcome: fc.constantFrom('success', 'mismatch', 'busy'),
    index: integer,
    hintIndex: integer,
    hintTerm: integer,
  }),
  fc.record({
    type: fc.constant('heartbeat'),
    term: integer,
    addedAt: integer,
    prevLogIndex: integer,
    prevLogTerm: integer,
    leaderCommit: integer,
    round: integer,
    sentMs: milliseconds,
    echoMs: millisecondsOrNone,
    echoBoot: integer,
    quorumAgeMs: milliseconds,
    leaseMs: milliseconds,
  }),
  fc.record({
    type: fc.constant('heartbeatResponse'),
    term: integer,
    addedAt: integer,
    round: integer,
    index: integerOrNone,
    sentMs: milliseconds,
    boot: integer,
    echoMs: milliseconds,
    leaseMs: milliseconds,
  }),
  fc.record({
    type: fc.constant('proposeRequest'),
    ...forwarded,
    entryType: fc.constantFrom('command', 'session'),
    commands: fc.array(data, { maxLength: 6 }),
  }),
  fc.record({
    type: fc.constant('proposeResponse'),
    ...forwarded,
    refusal: fc.constantFrom(null, 'notLeader', 'overloaded', 'reordered', 'transferring', 'tooLarge'),
    firstIndex: integer,
    entryTerm: integer,
  }),
  installSnapshot,
  fc.record({
    type: fc.constant('installSnapshotResponse'),
    term: integer,
    addedAt: integer,
    transfer: integer,
    outcome: fc.constantFrom('continue', 'installed', 'busy', 'refused'),
    offset: integer,
    index: integer,
  }),
  fc.record({ type: fc.constant('replicasRequest'), ...forwarded, index: integer }),
  fc.record({ type: fc.constant('replicasResponse'), ...forwarded, count: integer }),
  fc.record({ type: fc.constant('digestRequest'), term: integer, index: integer, outvotedAt: integer }),
  fc.record({ type: fc.constant('digestResponse'), term: integer, index: integer, digest: fc.string() }),
  fc.record({ type: fc.constant('digestProgress'), term: integer, index: integer, lastApplied: integer }),
  fc.record({ type: fc.constant('traceContext'), ...forwarded, position: integer, parent: fc.string() }),
  fc.record({
    type: fc.constant('spaceReport'),
    term: integer,
    isAnnouncement: fc.boolean(),
    isFull: fc.boolean(),
    spareBytes: integer,
  }),
  fc.record({
    type: fc.constant('supportReport'),
    term: integer,
    version: integer,
    withoutCommands: fc.string(),
    parts: fc.string(),
  }),
  fc.record({ type: fc.constant('unansweredForward'), term: integer, sizeBytes: integer }),
  fc.record({
    type: fc.constant('channelBatch'),
    term: integer,
    boot: integer,
    link: integer,
    sentBytes: integer,
    wantsReceipt: fc.boolean(),
    name: fc.string(),
    confirmed: fc.nat(9),
    first: fc.integer({ min: 10 }),
    items: fc.array(data, { maxLength: 6 }),
  }),
  fc.record({
    type: fc.constant('channelReceipt'),
    term: integer,
    boot: integer,
    link: integer,
    sentBytes: integer,
    name: fc.string(),
    last: integer,
  }),
  fc.record({ type: fc.constant('stateVersionRequest'), term: integer, addedAt: integer }),
  fc.record({
    type: fc.constant('stateVersionResponse'),
    term: integer,
    addedAt: integer,
    boot: integer,
    version: integer,
  }),
  fc.record({ type: fc.constant('readIndexRequest'), ...forwarded, byLease: fc.boolean() }),
  fc.record({ type: fc.constant('readIndexResponse'), ...forwarded, readIndex: integerOrNone }),
) as fc.Arbitrary<Message>
