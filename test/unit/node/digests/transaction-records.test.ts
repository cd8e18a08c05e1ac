// What the comparison covers of a state machine with `transactions`.
import { combine, diagnose } from 'helios-raft'
import { describe, expect, it, vi } from 'vitest'
import { RECORD_NAME } from '../../../../src/node/failures/divergence-text.js'
import { MAX_FIELDS, StateHashes } from '../../../../src/node/digests/state-hashes.js'
import { MAX_COST } from '../../../../src/node/digests/structural-hash.js'
import { KEYS_NAME } from '../../../../src/node/digests/transaction-records.js'
import { ComparedCluster, IDS, PLACEMENTS } from '../../../support/compared-cluster.js'
import { depositOn, type Effects, type EffectsBank, effectsBank } from './effects-bank.js'

const namesOf = (length: number, prefix = 'key-') => Array.from({ length }, (_, at) => `${prefix}${at}`)
const fieldsOf = (length: number, prefix: string) =>
  Object.fromEntries(namesOf(length, prefix).map((name) => [name, 0]))

function bankAfter(effects: Omit<Effects, 'revision'>, options?: Parameters<typeof effectsBank>[0]) {
  const bank = effectsBank(options)
  void bank.apply({ revision: 0, ...effects }, { index: 1 } as never)
  return bank
}

function hasherOf(given: object) {
  const onSkipped = vi.fn()
  const hasher = new StateHashes({ given, diskStates: new Map() }, onSkipped)
  const keyOf = (name: string) => [...hasher.names].findLast(([, each]) => each === name)![0]
  return { hasher, onSkipped, keyOf }
}

describe('a field that the log has not set', () => {
  it('an unset field has no hash, no size and no window, and does not count toward the limit of fields', () => {
    const fields = { ...fieldsOf(2 * MAX_FIELDS, 'unset-'), list: [1], cents: 0 }
    expect(hasherOf(effectsBank({ fields })).hasher.compute(500).size).toBe(0)
    const { hasher, onSkipped } = hasherOf(bankAfter({ fields: { cents: 1 } }, { fields }))
    hasher.compute(500)
    expect(new Set(hasher.names.values())).toEqual(new Set(['cents', RECORD_NAME, KEYS_NAME]))
    expect([hasher.containerKeys.size, onSkipped.mock.calls]).toEqual([0, []])
  })

  describe.each([false, true])('with a digest: %s', { tags: 'slow' }, (hasDigest) => {
    it.each(PLACEMENTS)('blocks no start, and is compared once it is set (%s)', async (placement) => {
      const banks = new Map(IDS.map((id, cents) => [id as string, effectsBank({ fields: { cents }, hasDigest })]))
      const cluster = await new ComparedCluster(placement).start((id) => ({ main: banks.get(id)! }))
      await cluster.propose({ revision: -1 })
      await cluster.compare()
      await cluster.propose({ revision: 0, fields: { cents: 5 } })
      await cluster.compare()
      expect([cluster.lines, cluster.alarms]).toEqual([[], []])
      banks.get('c')!.state['cents'] = 6
      await cluster.compare()
      expect(cluster.lines).toMatchObject([{ groups: [['a', 'b'], ['c']] }])
    })

    it('blocks no promotion, before or after the first batch', async () => {
      const release = (cents: number) => ({ main: effectsBank({ fields: { cents, [`new${cents}`]: 0 }, hasDigest }) })
      const cluster = await new ComparedCluster('alone').start(() => release(0))
      await cluster.replace('c', release(1))
      await cluster.propose({ revision: 0, fields: { cents: 5, new0: 0 } })
      await cluster.replace('c', release(2))
      expect([cluster.node('c').status().suffrage, cluster.lines, cluster.alarms]).toEqual(['voter', [], []])
    })
  })

  it.each([1, 40, MAX_FIELDS + 10])(
    'raises no alarm in a rollout and rollback of %i fields',
    { tags: 'slow' },
    async (count) => {
      const before = () => ({ main: effectsBank({ fields: { cents: 0, ...fieldsOf(count, 'old-') } }) })
      const after = () => ({ main: effectsBank({ fields: { ...fieldsOf(count, 'new-'), cents: 1 } }) })
      const cluster = await new ComparedCluster('alone').start(before)
      await cluster.propose({ revision: 0, fields: { cents: 5, ...fieldsOf(count, 'old-') } })
      await cluster.settled(cluster.node('b').takeSnapshot())
      let revision = 1
      for (const release of [after, before]) {
        for (const id of IDS) {
          await cluster.restart(id, release())
          await cluster.lead('a')
          await cluster.propose({ revision: revision++, fields: id === 'b' ? fieldsOf(count, 'new-') : { cents: 6 } })
          await cluster.rounds(1)
        }
      }
      expect(cluster.alarms).toEqual([])
    },
  )
})

describe('the record of transactions', () => {
  it.each([
    ['beside a digest', () => bankAfter({ fields: { cents: 1 } }, { hasDigest: true })],
    ['after too many fields', () => bankAfter({ fields: fieldsOf(2 * MAX_FIELDS, 'field-') })],
    ['after a field that uses up the work', () => bankAfter({ fields: { file: new Uint8Array(9 * MAX_COST) } })],
  ])('the record is hashed %s', (_, create) => {
    const bank = create()
    const { hasher, keyOf } = hasherOf(bank)
    const hash = hasher.compute(500).get(keyOf(RECORD_NAME))
    expect(hasher.compute(500).get(keyOf(RECORD_NAME))).toBe(hash)
    bank.state.layer.record.skippedAt = 7
    expect(hasher.compute(500).get(keyOf(RECORD_NAME))).not.toBe(hash)
  })

  it('the record has the same key and hash alone and in a nested part', () => {
    const [alone, nested] = [bankAfter({}), combine({ outer: combine({ inner: bankAfter({}) }) })].map((machine) => {
      const { hasher, keyOf } = hasherOf(machine)
      const hashes = hasher.compute(500)
      return [keyOf(RECORD_NAME), hashes.get(keyOf(RECORD_NAME))]
    })
    expect(nested).toEqual(alone)
  })

  it.each(PLACEMENTS)(
    'stops a follower that has skipped, although its digest agrees (%s)',
    { tags: 'slow' },
    async (placement) => {
      const banks = new Map<string, EffectsBank>(IDS.map((id) => [id, effectsBank({ hasDigest: true })]))
      const cluster = await new ComparedCluster(placement).start((id) => ({ main: banks.get(id)! }))
      await cluster.propose(depositOn(banks.get('a')!.state, 1))
      await cluster.compare()
      banks.get('c')!.state['cents'] = 2
      await cluster.propose(depositOn(banks.get('a')!.state, 1))
      await cluster.clock.run(500)
      expect(cluster.lines).toMatchObject([{ groups: [['a', 'b'], ['c']], fields: [RECORD_NAME] }])
      expect(cluster.errors).toMatchObject([{ code: 'RAFT_DIVERGED' }])
    },
  )
})

describe('the idempotency keys', { tags: 'slow' }, () => {
  it('take no work from a field that nearly needs it all, and cause no warning', () => {
    const list = Array.from({ length: 0.9 * MAX_COST }, () => 0)
    const { hasher, onSkipped, keyOf } = hasherOf(bankAfter({ fields: { list }, keys: namesOf(100_000) }))
    const { size } = hasher.compute(500)
    const [keysKey = 0] = hasher.containerKeys.values().filter((key) => hasher.names.get(key) === KEYS_NAME)
    expect([hasher.isPartial, [...hasher.newestKeys]]).toEqual([false, [keyOf(KEYS_NAME)]])
    hasher.compute(500, { key: keysKey, path: [], start: 0, count: 100 })
    expect(hasher.compute(500).size).toBe(size)
    expect([hasher.newestKeys.size, onSkipped.mock.calls]).toEqual([1, []])
  })

  it.each([10, 20_000])('the keys are compared down to the oldest of %i, also after a restart', async (count) => {
    const banks = new Map<string, EffectsBank>(IDS.map((id) => [id, effectsBank({ hasDigest: true })]))
    const cluster = await new ComparedCluster('combine').start((id) => ({ main: banks.get(id)! }))
    await cluster.propose({ revision: 0, keys: namesOf(count) })
    await cluster.compare()
    await cluster.restart('b', { main: effectsBank({ hasDigest: true }) })
    await cluster.rounds(3)
    expect([cluster.lines, cluster.alarms, diagnose(cluster.statuses)]).toEqual([[], [], []])
    banks.get('c')!.state.layer.keys.set('key-0', 'another outcome')
    await cluster.rounds(4)
    expect(cluster.lines).toMatchObject([{ groups: [['a', 'b'], ['c']], fields: [`main/${KEYS_NAME}`] }])
  })
})
