// Runs the retry loops in examples/guides/level against each error that a node can give a ReplicatedLevel.
// @module-tag slow
import { RaftError, type RaftErrorCode } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Driver } from '../../support/level-driver.js'
import { importExample } from './guide-examples.js'

const sleep = vi.hoisted(() => vi.fn(async () => {}))
vi.mock('node:timers/promises', async (original) => ({ ...(await original<object>()), setTimeout: sleep }))

const { placeOrderWithRetries } = (await importExample('level/retry.mjs')) as any
const { mirror } = (await importExample('level/mirror.mjs')) as any

const READ_CODES: RaftErrorCode[] = ['RAFT_NO_LEADER', 'RAFT_TIMEOUT', 'RAFT_OVERLOADED']

async function openShop() {
  const driver = await Driver.open()
  const db = driver.level<string, unknown>('shop', { valueEncoding: 'json' })
  await db.put('stock/bolts', 3)
  sleep.mockClear()
  return { driver, db }
}

/** Fails twice, which with the default timeout of 30 s is an outage of a minute. */
function failTwice(code: RaftErrorCode): () => unknown {
  const error = new RaftError(code, 'refused', { retryable: code !== 'RAFT_NO_SPACE' })
  return vi.fn().mockRejectedValueOnce(error).mockRejectedValueOnce(error)
}

describe('the retry loops of the Level samples', () => {
  it.each<RaftErrorCode>([...READ_CODES, 'RAFT_NOT_LEADER', 'RAFT_LEADERSHIP_LOST', 'RAFT_VERSION'])(
    'retry.mjs pauses after %s, and places the order once',
    async (code) => {
      const { driver, db } = await openShop()
      driver.beforeProposal = failTwice(code)
      await placeOrderWithRetries(db, { id: 1, item: 'bolts' })
      expect([sleep.mock.calls.length, await db.get('stock/bolts')]).toEqual([2, 2])
    },
  )

  it('retry.mjs throws immediately on a full disk', async () => {
    const { driver, db } = await openShop()
    driver.beforeProposal = failTwice('RAFT_NO_SPACE')
    await expect(placeOrderWithRetries(db, { id: 1, item: 'bolts' })).rejects.toMatchObject({ code: 'LEVEL_NO_SPACE' })
    expect(sleep).not.toHaveBeenCalled()
  })

  it.each(READ_CODES)('mirror.mjs warns and pauses after %s, and then loads the database', async (code) => {
    const { driver, db } = await openShop()
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    driver.beforeBarrier = failTwice(code)
    const copy = new Map<string, unknown>()
    const stop = new AbortController()
    vi.spyOn(copy, 'clear').mockImplementation(() => stop.abort())
    await mirror(db, copy, stop.signal)
    expect([[...copy], warn.mock.calls.length, sleep.mock.calls.length]).toEqual([[['stock/bolts', 3]], 2, 2])
  })
})
