// Frozen at 692621eb: a driver of the exported core, which expects a change of voters in the step that requests it.
import assert from 'node:assert/strict'
import {
  bootstrapConfiguration,
  type CoreEvent,
  type CoreOptions,
  type LogEntry,
  type Message,
  type Output,
  RaftCore,
  type RestoredState,
} from 'helios-raft/core'

const IDS = ['a', 'b', 'c']
const wallTime = 1_700_000_000_000
const pending: { to: string; event: CoreEvent }[] = []
let now = 0

function createMember(id: string) {
  const options: CoreOptions = {
    id,
    electionTimeoutMs: 1_000,
    heartbeatIntervalMs: 100,
    seed: 1,
    boot: 1,
    maxClockDriftRatio: 0.1,
    appendEntries: 64,
    inflightMessages: 8,
  }
  const restored: RestoredState = {
    hardState: { currentTerm: 1, votedFor: null },
    firstIndex: 2,
    lastIndex: 1,
    previousTerm: 1,
    termRuns: [],
    logTime: 0,
    configuration: { index: 1, configuration: bootstrapConfiguration(IDS.map((id) => ({ id, address: id }))) },
  }
  return { core: new RaftCore(options, restored, 0), log: [] as LogEntry[] }
}

const members = new Map(IDS.map((id) => [id, createMember(id)]))

/** Steps a core, and queues the end of its write and its messages. */
function step(id: string, event: CoreEvent): Output {
  const { core, log } = members.get(id) ?? assert.fail(`${id} is not a member`)
  const output = core.step(event)
  const { append, hardState = null, leasePromiseMs } = output
  for (const entry of append?.entries ?? []) log[entry.index] = entry
  if (append || hardState || leasePromiseMs) {
    const index = append?.entries.at(-1)?.index ?? 0
    const epoch = append?.epoch ?? 0
    pending.push({ to: id, event: { type: 'persisted', now, hardState, index, epoch, leasePromiseMs } })
  }
  for (const { to, message: sent } of [...output.messages, ...output.messagesAfterPersist]) {
    const message: Message =
      sent.type === 'appendRange'
        ? { ...sent, type: 'appendEntries', entries: log.slice(sent.first, sent.last + 1) }
        : sent
    pending.push({ to, event: { type: 'receive', now, wallTime, from: id, message, budgetBytes: 1_000_000 } })
  }
  return output
}

function deliverAll(): Output[] {
  const outputs: Output[] = []
  for (let next = pending.shift(); next !== undefined; next = pending.shift()) outputs.push(step(next.to, next.event))
  return outputs
}

// Only `a` gets ticks, so it wins the election.
while (now < 10_000) {
  now += 50
  step('a', { type: 'tick', now })
  deliverAll()
}
assert.equal(members.get('a')?.core.state.role, 'leader')

const { append } = step('a', {
  type: 'changeMembership',
  now,
  wallTime,
  id: 1,
  change: { type: 'remove', members: [{ id: 'c', address: 'c', suffrage: 'voter' }] },
  force: false,
})
assert.deepEqual(
  append?.entries.map(({ type }) => type),
  ['configuration'],
)
const outcome = deliverAll()
  .flatMap(({ changes }) => changes)
  .at(-1)
assert.ok(outcome?.type === 'done')
assert.deepEqual(
  outcome.configuration.members.map(({ id }) => id),
  ['a', 'b'],
)
