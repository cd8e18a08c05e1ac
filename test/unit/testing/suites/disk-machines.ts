// State machines on a fake in-memory database, of which there is one per folder. One implements the `disk` property
// correctly, unless a test switches on a mistake. The others write to the database but have no `disk` property.
import { mkdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import type { ApplyContext, StateCommit, StateDisk, StateMachine } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'

/** A command that adds to an account's balance. An account whose balance becomes 0 is deleted. */
export type Payment = { readonly account: string; readonly amount: number }

export const payment = fc.record({ account: fc.constantFrom('a', 'b', 'c'), amount: fc.integer({ min: -1, max: 2 }) })

type Balances = Map<string, number>

interface Database {
  balances: Balances
  /** The balances that a restore has written but not yet committed. */
  staged: Balances
  readonly receipts: Map<number, Uint8Array>
  appliedIndex: number
}

const databases = new Map<string, Database>()

function databaseIn(folder: string): Database {
  // Among thousands of temporary folders, a name can recur after its folder was removed.
  const isNew = mkdirSync(join(folder, 'database'), { recursive: true }) !== undefined
  if (isNew) databases.delete(folder)
  const database = databases.get(folder) ?? {
    balances: new Map(),
    staged: new Map(),
    receipts: new Map(),
    appliedIndex: 0,
  }
  databases.set(folder, database)
  return database
}

export type Mistake =
  | 'apply writes through'
  | 'close commits'
  | 'close keeps the buffer'
  | 'commit loses deletions'
  | 'commit stores no changes'
  | 'commit reads the buffer late'
  | 'commit hides what it writes'
  | 'commit clears later changes'
  | 'commit throws'
  | 'stores no receipt'
  | 'keeps only the last receipt'
  | 'deletes one receipt too many'
  | 'compares indexes as text'
  | 'stores receipts as text'
  | 'never deletes receipts'
  | 'deletes only the receipt at keepAfter'
  | 'open returns nothing'
  | 'open works only once'
  | 'close needs an open database'
  | 'restore switches at once'
  | 'restore clears the old state first'
  | 'restore keeps the buffer'
  | 'restore keeps an abandoned restore'
  | 'commit forgets the restore'
  | 'snapshot reads the live database'
  | 'reports corruption'

export class Bank implements StateMachine<Payment, number> {
  readonly #mistake: Mistake | undefined
  #database: Database | null = null
  #wasOpened = false
  #buffer: Balances = new Map()
  #writing: Balances = new Map()
  /** The committed balances, or those of an uncommitted restore. */
  #current: Balances = new Map()

  constructor(mistake?: Mistake) {
    this.#mistake = mistake
  }

  readonly disk: StateDisk = {
    open: ({ folder = '', reportCorruption }) => {
      if (!statSync(folder).isDirectory()) throw new Error('not a folder')
      if (this.#wasOpened && this.#mistake === 'open works only once') throw new Error('the database is closed')
      if (this.#mistake === 'reports corruption') reportCorruption(new Error('no such key'))
      this.#wasOpened = true
      this.#database = databaseIn(folder)
      this.#current = this.#database.balances
      return this.#mistake === 'open returns nothing' ? (undefined as never) : [...this.#database.receipts.values()]
    },
    commit: (commit) => this.#commit(commit),
    close: () => {
      if (this.#database === null && this.#mistake === 'close needs an open database') throw new Error('not open')
      if (this.#mistake === 'close commits') write(this.#current, this.#buffer)
      if (this.#mistake !== 'close keeps the buffer') this.#buffer = new Map()
      this.#database = null
    },
  }

  get #open(): Database {
    if (this.#database === null) throw new Error('the database is not open')
    return this.#database
  }

  /** Returns all balances as a query sees them, including uncommitted changes. */
  balances(): [string, number][] {
    const all = new Map(this.#current)
    for (const changes of [this.#writing, this.#buffer]) write(all, changes)
    return [...all].sort()
  }

  apply({ account, amount }: Payment): number {
    const database = this.#open
    const balance = (new Map(this.balances()).get(account) ?? 0) + amount
    this.#buffer.set(account, balance)
    if (this.#mistake === 'apply writes through') write(database.balances, this.#buffer)
    return balance
  }

  /** Streams only the committed balances, which the `StateDisk` contract allows. */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const { balances } = this.#open
    const view = this.#mistake === 'snapshot reads the live database' ? balances : new Map(balances)
    for (const account of ['a', 'b', 'c']) yield Buffer.from(`${account} ${view.get(account) ?? 0}\n`)
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const database = this.#open
    if (this.#mistake !== 'restore keeps an abandoned restore') database.staged = new Map()
    if (this.#mistake === 'restore clears the old state first') database.balances.clear()
    for (const [account, balance] of await balancesOf(chunks)) database.staged.set(account, balance)
    this.#current = database.staged
    if (this.#mistake !== 'restore keeps the buffer') this.#buffer = new Map()
    if (this.#mistake === 'restore switches at once') database.balances = database.staged
  }

  async #commit(commit: StateCommit): Promise<void> {
    const mistake = this.#mistake
    const database = this.#open
    if (mistake === 'commit throws') throw new Error('no transaction is active')
    if (mistake === 'commit reads the buffer late') await Promise.resolve()
    const changes = this.#buffer
    this.#buffer = new Map()
    if (mistake !== 'commit hides what it writes') this.#writing = changes
    await Promise.resolve()
    if (mistake === 'commit stores no changes') this.#current = new Map(this.#current)
    else if (this.#current === database.staged && mistake !== 'commit forgets the restore') {
      database.balances = database.staged
      database.staged = new Map()
    }
    write(
      this.#current,
      mistake === 'commit loses deletions' ? new Map([...changes].filter(([, value]) => value !== 0)) : changes,
    )
    this.#writing = new Map()
    if (mistake === 'commit clears later changes') this.#buffer = new Map()
    this.#storeReceipt(commit)
  }

  #storeReceipt({ index, receipt, keepAfter }: StateCommit): void {
    const mistake = this.#mistake
    const { receipts } = this.#open
    const isExpired = (at: number): boolean => {
      if (mistake === 'keeps only the last receipt') return true
      if (mistake === 'never deletes receipts') return false
      if (mistake === 'deletes only the receipt at keepAfter') return at === keepAfter
      if (mistake === 'compares indexes as text') return String(at) <= String(keepAfter)
      return at <= keepAfter + (mistake === 'deletes one receipt too many' ? 1 : 0)
    }
    for (const at of receipts.keys()) if (isExpired(at)) receipts.delete(at)
    if (mistake === 'stores no receipt') return
    receipts.set(index, mistake === 'stores receipts as text' ? Buffer.from(Buffer.from(receipt).toString()) : receipt)
  }
}

/**
 * A state machine that has no `disk` property and writes each command straight to its database. It is correct only if
 * it is given no folder, because its database then doesn't survive a restart.
 */
export class DirectBank implements StateMachine<Payment, number | null> {
  protected readonly database: Database

  constructor(folder?: string) {
    this.database =
      folder === undefined
        ? { balances: new Map(), staged: new Map(), receipts: new Map(), appliedIndex: 0 }
        : databaseIn(folder)
  }

  apply({ account, amount }: Payment, _context: ApplyContext): number | null {
    const balance = (this.database.balances.get(account) ?? 0) + amount
    write(this.database.balances, new Map([[account, balance]]))
    return balance
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(
      [...this.database.balances]
        .sort()
        .map((entry) => `${entry.join(' ')}\n`)
        .join(''),
    )
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.database.balances = await balancesOf(chunks)
  }
}

/** A state machine that has no `disk` property. It stores its applied index, and skips the entries up to that index. */
export class SkippingBank extends DirectBank {
  override apply(command: Payment, context: ApplyContext): number | null {
    if (context.index <= this.database.appliedIndex) return null
    this.database.appliedIndex = context.index
    return super.apply(command, context)
  }
}

/**
 * A state machine that is correct although it has no `disk` property, because it empties its database at each start.
 */
export class RebuiltBank extends DirectBank {
  constructor(folder: string) {
    super(folder)
    this.database.balances.clear()
  }
}

function write(balances: Balances, changes: Balances): void {
  for (const [account, balance] of changes) {
    if (balance === 0) balances.delete(account)
    else balances.set(account, balance)
  }
}

export async function balancesOf(chunks: AsyncIterable<Uint8Array>): Promise<Balances> {
  let text = ''
  for await (const chunk of chunks) text += Buffer.from(chunk).toString()
  const lines = [...text.matchAll(/(\w) (-?\d+)\n/g)].map(
    ([, account = '', balance]) => [account, Number(balance)] as const,
  )
  return new Map(lines.filter(([, balance]) => balance !== 0))
}

type Factory = (context: { readonly folder: string }) => unknown

/** Runs the first case whose name contains `name`, and returns its failure message, or 'passed'. */
export async function outcomeOf(name: string, factory: Factory, options: object = {}): Promise<string> {
  const bodies: (() => Promise<void>)[] = []
  await testStateMachine(factory as () => Bank, { command: payment, seed: 7, ...options }, (title, body) => {
    if (title.includes(name)) bodies.push(body)
  })
  if (bodies[0] === undefined) throw new Error(`no case is named '${name}'`)
  return await bodies[0]().then(
    () => 'passed',
    (error: Error) => error.message,
  )
}
