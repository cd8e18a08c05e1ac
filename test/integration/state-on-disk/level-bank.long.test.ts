// Tests the LevelDB bank of examples/state-on-disk.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { MemoryNetwork, RaftNode, recoverCluster } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it } from 'vitest'
import { LevelBank } from '../../../examples/state-on-disk/src/level-bank.js'
import { totalOf } from '../../../examples/state-on-disk/src/total.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { clusterOf, deposit, PATIENT, testBank } from './bank-tests.js'

describe('the bank on LevelDB', () => {
  testBank('level', () => new LevelBank())

  it('a dry run of recoverCluster accepts a missing state folder if the log can rebuild the state', async () => {
    const directory = tempDirectory()
    const member = { id: 'a', address: 'a' }
    const parts = () => ({ ...walStorage({ directory }), stateMachine: new LevelBank() })
    const node = new RaftNode({
      id: 'a',
      bootstrap: [member],
      transport: new MemoryNetwork().transport('a'),
      ...parts(),
    })
    await node.start()
    const { index } = await node.propose(deposit('ann', 3), PATIENT).finally(() => node.stop())
    rmSync(join(directory, 'states'), { recursive: true })
    expect(await recoverCluster({ ...parts(), member, dryRun: true })).toMatchObject({ lastIndex: index })
  })

  it('totalOf sums all account balances, including every deposit acknowledged before the call', async () => {
    const [member] = await clusterOf(() => new LevelBank()).startAll(['a'])
    const { node, bank } = member!
    await node.proposeMany([deposit('ann', 3), deposit('bob', 4)], PATIENT)
    expect(await totalOf({ node, machine: bank })).toBe(7)
  })
})
