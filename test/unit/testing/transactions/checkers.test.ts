// The single checkers and the flight recorder, given batches of transactions.
import { consoleLogger, MemoryNetwork, memoryStorage, msgpackCodec, RaftNode } from 'helios-raft'
import { flightRecorder, replay } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { CallLog } from '../../../../src/testing/checkers/call-log.js'
import { History } from '../../../../src/testing/checkers/history.js'
import { Invariants } from '../../../../src/testing/checkers/invariants.js'
import { runSnapshotScenario } from '../../../../src/testing/simulate/snapshot-scenario.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'
import { OUTCOMES, SAMPLE_BATCH, type StoredCall } from '../../../../src/transactions/state/batch-format.js'
import { TestClock } from '../../../support/test-cluster.js'
import { createBank } from './banks.js'

describe('CallLog', () => {
  function logWithCall({ floor = 0, key }: { floor?: number; key?: string }) {
    const invariants = new Invariants(new Timeline(), new Map())
    const log = new CallLog(invariants)
    const start = { client: 0, node: 'n1', incarnation: 1, input: null, commands: [], isRead: false }
    const record = { ...new History(invariants).begin(start, 0), floor }
    const send = (number: number): string => log.sent('n1', number, { record, text: 'add()', key, isAnswered: false })
    const apply = (index: number, call: StoredCall): void => {
      const batch = { ...SAMPLE_BATCH, ttlMs: 60_000, calls: JSON.stringify([['n1'], [call]]) }
      log.applies(batch, { index, term: 1, timestamp: 0 })
    }
    return { invariants, log, send, apply }
  }

  it.each([
    [4, null],
    [5, 'linearizability'],
  ])('a call at index 5 that began when %i was known violates %s', (floor, check) => {
    const { invariants, log, send, apply } = logWithCall({ floor })
    const id = send(1)
    apply(5, [0, 1, 'add', OUTCOMES.returned, 1, null])
    log.answered(id, OUTCOMES.returned, 1)
    expect(invariants.violatedCheck).toBe(check)
  })

  it('a retry with another outcome than the first call of its key is a violation', () => {
    const { invariants, send, apply } = logWithCall({ key: 'k' })
    send(1)
    send(2)
    apply(5, [0, 1, 'add', OUTCOMES.returned, 1, null, 'k', ''])
    apply(6, [0, 2, 'add', OUTCOMES.returned, 2, null])
    expect(invariants.violation).toContain('its outcome at 6 is not the one that its key got at 5')
  })

  it('a logged call that no client made is a violation', () => {
    const { invariants, apply } = logWithCall({})
    apply(5, [0, 1, 'add', OUTCOMES.returned, 1, null])
    expect(invariants.violation).toBe('entry 5 holds a call of add that no client made')
  })
})

it('the snapshot scenario applies a batch that the main run had in another term', async () => {
  const banks: ReturnType<typeof createBank>[] = []
  const batch = { ...SAMPLE_BATCH, term: 7, revision: 0, fields: '[["added"],true,{"added":1}]' }
  const log = [{ decode: () => batch, context: { index: 9, term: 7, timestamp: 0 } }]
  const create = () => banks[banks.push(createBank()) - 1]!
  const tried = { create, log, digest: null }
  const result = await runSnapshotScenario({
    tried,
    codec: msgpackCodec,
    options: {},
    random: new SimulationRandom(1n),
  })
  expect(result).toMatchObject({ fault: null, restarts: 1, installs: 1 })
  expect(banks.at(-1)?.state).toHaveProperty('added', 1)
})

it('the recordings of a leader and of calling followers replay without diverging', async () => {
  const clock = new TestClock()
  const network = new MemoryNetwork()
  const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
  const members = bootstrap.map(({ id }) => {
    const bank = createBank()
    const recorder = flightRecorder()
    const parts = { ...memoryStorage(), transport: network.transport(id), logger: consoleLogger('silent') }
    const node = new RaftNode({
      id,
      bootstrap,
      stateMachine: bank,
      instrumentation: [recorder],
      clock,
      seed: 1,
      ...parts,
    })
    return { node, bank, recorder }
  })
  const stepping = { stepMs: 10, withinMs: 20_000 }
  await clock.settled(Promise.all(members.map(({ node }) => node.start())), stepping)
  await clock.settled(Promise.all(members.map(({ node }) => node.ready())), stepping)
  const notes = await clock.settled(Promise.all(members.map(({ node, bank }) => bank.through(node).stamp())), stepping)
  await clock.settled(Promise.all(members.map(({ node }) => node.stop())), stepping)
  expect(notes).toHaveLength(3)
  for (const { recorder } of members) expect((await replay(recorder.dump())).divergedAt).toBeNull()
})
