// Runs testStateMachine on real LevelDB databases, which lock their folders and complete their writes on other threads.
import { existsSync } from 'node:fs'
import type { ApplyContext, StateDisk, StateMachine } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { Level } from 'level'
import { describe, expect, it } from 'vitest'
import { SEED } from '../../../support/seed.js'
import { balancesOf, outcomeOf, type Payment, payment } from './disk-machines.js'

const ACCOUNTS = ['a', 'b', 'c']
const keyOf = (index: number): string => `r${String(index).padStart(16, '0')}`

async function* snapshotOf(db: Level): AsyncGenerator<Uint8Array> {
  for await (const [account, balance] of db.iterator({ lt: 'd' })) {
    if (balance !== '0') yield Buffer.from(`${account} ${balance}\n`)
  }
}

/**
 * A state machine whose `disk` property is backed by LevelDB. Its state is so small that a restore fits into the write
 * buffer.
 */
class LevelBank implements StateMachine<Payment, number> {
  db: Level | undefined
  #changes = new Map<string, number>()
  #writing = new Map<string, number>()
  readonly #writesThrough: boolean

  constructor({ writesThrough = false } = {}) {
    this.#writesThrough = writesThrough
  }

  readonly disk: StateDisk = {
    open: async ({ folder }) => {
      this.db = new Level(folder!)
      await this.db.open()
      return (await this.db.values({ gte: 'r' }).all()).map((text) => Buffer.from(text, 'base64'))
    },
    commit: async ({ index, receipt, keepAfter }) => {
      this.#writing = this.#changes
      this.#changes = new Map()
      const batch = this.db!.batch().put(keyOf(index), Buffer.from(receipt).toString('base64'))
      for (const [account, balance] of this.#writing) batch.put(account, String(balance))
      await batch.write()
      this.#writing = new Map()
      await this.db!.clear({ gte: 'r', lte: keyOf(keepAfter) })
    },
    close: async () => {
      this.#changes = new Map()
      await this.db?.close()
    },
  }

  async apply({ account, amount }: Payment): Promise<number> {
    const before = this.#changes.get(account) ?? this.#writing.get(account) ?? (await this.db!.get(account))
    const balance = Number(before ?? 0) + amount
    this.#changes.set(account, balance)
    if (this.#writesThrough) await this.db!.put(account, String(balance))
    return balance
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return snapshotOf(this.db!)
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const balances = await balancesOf(chunks)
    this.#changes = new Map(ACCOUNTS.map((account) => [account, balances.get(account) ?? 0]))
  }
}

/**
 * Opens a state machine that writes to LevelDB but has no `disk` property. With `skips`, it stores its applied index
 * and skips the entries up to that index.
 */
async function openDirect(folder: string, { skips = false } = {}) {
  const db = new Level(folder)
  await db.open()
  return {
    db,
    async apply({ account, amount }: Payment, { index }: ApplyContext) {
      if (skips && index <= Number((await db.get('index')) ?? 0)) return null
      const balance = Number((await db.get(account)) ?? 0) + amount
      await db.batch().put(account, String(balance)).put('index', String(index)).write()
      return balance
    },
    snapshot: () => snapshotOf(db),
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const _ of chunks);
    },
  }
}

describe('testStateMachine on LevelDB', { timeout: 600_000 }, () => {
  const cleanup = ({ db }: { db: Level }) => db.close()

  it('testStateMachine accepts a state machine whose `disk` property is backed by LevelDB, and leaves no database behind', async () => {
    const banks: LevelBank[] = []
    const create = () => banks[banks.push(new LevelBank()) - 1]!
    await testStateMachine(create, { command: payment, seed: SEED, numRuns: 3 })
    const databases = banks.flatMap(({ db }) => db ?? [])
    expect(databases.length).toBeGreaterThan(100)
    expect(databases.filter(({ status, location }) => status !== 'closed' || existsSync(location))).toEqual([])
  })

  it('testStateMachine catches an apply that writes to LevelDB before the commit', async () => {
    const text = await outcomeOf('commands that were not committed', () => new LevelBank({ writesThrough: true }))
    expect(text).toMatch(/`apply` may change only a write buffer/)
  })

  it('testStateMachine recommends adding a `disk` property if replaying the log after a restart applies a payment to LevelDB twice', async () => {
    const tested = testStateMachine(({ folder }) => openDirect(folder), { command: payment, seed: 7, cleanup })
    await expect(tested).rejects.toThrow(/was 'a 1\\n', and is 'a 2\\n' after a restart.+ needs a `disk`/)
  })

  it('testStateMachine recommends adding a `disk` property if a state machine skips the entries that LevelDB holds and so loses their results', async () => {
    const options = { command: payment, seed: 7, cleanup }
    const tested = testStateMachine(({ folder }) => openDirect(folder, { skips: true }), options)
    await expect(tested).rejects.toThrow(/and is null .+ a session that retries it.+ needs a `disk`/)
  })

  it('testStateMachine suggests the cleanup option if an earlier instance still locks the folder', async () => {
    const opened: { db: Level }[] = []
    const create = async ({ folder }: { folder: string }) => {
      const machine = await openDirect(folder)
      opened.push(machine)
      return machine
    }
    const text = await outcomeOf('replaying the log', create)
    await Promise.all(opened.map(cleanup))
    expect(text).toMatch(/^the restart failed .+ release it in `Symbol\.asyncDispose` or the option `cleanup`/)
  })
})
