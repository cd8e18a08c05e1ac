// The writes of a ReplicatedLevel while the disks are short of space.
import { RaftError } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { describe, expect, it } from 'vitest'
import { Driver } from '../../support/level-driver.js'

describe('a LevelState without disk space', () => {
  it('ReplicatedLevel rejects puts with LEVEL_NO_SPACE, and applies the deletions that were made in the same turn', async () => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: key })))
    const apply = driver.apply.bind(driver)
    driver.apply = (command) => {
      if (driver.state.addsData(command)) throw new RaftError('RAFT_NO_SPACE', 'no space')
      return apply(command)
    }
    const mixed = [
      { type: 'del', key: 'c' },
      { type: 'put', key: 'f', value: 'f' },
    ] as const
    const writes = await Promise.allSettled([
      db.del('a'),
      db.put('d', 'd'),
      db.put('e', 'e'),
      db.del('b'),
      db.batch([...mixed]),
    ])
    const refused = { reason: { code: 'LEVEL_NO_SPACE', outcome: 'rejected', retryable: false } }
    expect(writes).toMatchObject([{ status: 'fulfilled' }, refused, refused, { status: 'fulfilled' }, refused])
    expect(await db.keys().all()).toEqual(['c'])
    await db.clear()
    expect(await db.keys().all()).toEqual([])
  })

  it("a subclass's own commands count as additions unless its commandAddsData returns false", () => {
    class Jobs extends LevelState<string> {
      protected override commandAddsData(command: string): boolean {
        return command !== 'remove'
      }
    }
    const answers = [new Jobs().addsData('add'), new Jobs().addsData('remove'), new LevelState().addsData('remove')]
    expect(answers).toEqual([true, false, true])
  })
})
