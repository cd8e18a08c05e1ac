// Writes that fill several log entries: how many are in flight, and that they keep their order.
import { RaftError } from 'helios-raft'
import type { ReplicatedLevel } from 'helios-raft/abstract-level'
import { expect, it } from 'vitest'
import { smallDriver, turn } from '../../support/level-driver.js'

/** Two of these fill a log entry of `smallDriver`. */
const valueOf = (count: number) => String(count).padStart(250, '0')

/** Overwrites one key `count` times, and returns each write's error code, or 'ok'. */
function overwrite(db: ReplicatedLevel, count: number): Promise<string[]> {
  const writes = Array.from({ length: count }, (_, at) => db.put('key', valueOf(at)))
  return Promise.all(writes.map((write) => write.then(() => 'ok').catch(({ code }) => code)))
}

it.each([
  ['up to four log entries in flight through a session', true, [1, 4, 4, 1]],
  ["one log entry in flight through the application's own propose", false, Array(10).fill(1)],
])('a ReplicatedLevel has %s', async (_, keepsOrder, expected) => {
  const driver = Object.assign(await smallDriver(), { keepsOrder })
  const rounds: number[] = []
  let answered: Promise<unknown> | null = null
  driver.beforeProposal = () => {
    if (answered === null) rounds.push(0)
    rounds[rounds.length - 1]! += 1
    return (answered ??= turn().then(() => (answered = null)))
  }
  const db = driver.level()
  expect(new Set(await overwrite(db, 20))).toEqual(new Set(['ok']))
  expect(rounds).toEqual(expected)
  expect(await db.get('key')).toBe(valueOf(19))
})

it('a ReplicatedLevel resends all log entries of a round in order when a new leader refuses them as too large', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.commandBytes = 400
  expect(new Set(await overwrite(db, 8))).toEqual(new Set(['ok']))
  expect(await db.get('key')).toBe(valueOf(7))
})

it('a ReplicatedLevel rejects the writes of a refused log entry if resending them would overwrite later ones', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.commandBytes = 400
  expect(await overwrite(db, 3)).toEqual(['LEVEL_TOO_LARGE', 'LEVEL_TOO_LARGE', 'ok'])
  expect(await db.get('key')).toBe(valueOf(2))
})

it('every write of a round that timed out has an unknown outcome, and the queued ones are rejected', async () => {
  const driver = Object.assign(await smallDriver(), { keepsOrder: true })
  const db = driver.level()
  await overwrite(db, 2)
  driver.beforeProposal = () => Promise.reject(new RaftError('RAFT_TIMEOUT', 'too late', { outcome: 'unknown' }))
  const writes = Array.from({ length: 10 }, (_, at) => db.put('key', valueOf(at)).catch(({ outcome }) => outcome))
  expect(await Promise.all(writes)).toEqual([...Array(8).fill('unknown'), 'rejected', 'rejected'])
})
