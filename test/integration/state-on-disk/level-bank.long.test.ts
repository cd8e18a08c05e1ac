// The LevelDB bank of examples/state-on-disk.
import { describe, expect, it } from 'vitest'
import { LevelBank } from '../../../examples/state-on-disk/src/level-bank.js'
import { totalOf } from '../../../examples/state-on-disk/src/total.js'
import { clusterOf, deposit, PATIENT, testBank } from './bank-tests.js'

describe('the bank on LevelDB', () => {
  testBank('level', () => new LevelBank())

  it('totalOf adds up the balances that were acknowledged before it', async () => {
    const [member] = await clusterOf(() => new LevelBank()).startAll(['a'])
    const { node, bank } = member!
    await node.proposeMany([deposit('ann', 3), deposit('bob', 4)], PATIENT)
    expect(await totalOf(node, bank, ['ann', 'bob', 'cid'])).toBe(7)
  })
})
