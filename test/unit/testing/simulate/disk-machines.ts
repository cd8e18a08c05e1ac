// State machines on disk, written as a user would, and the workload and faults that they are simulated with.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type ApplyContext, type StateDisk, type StateMachine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import type { Fault, WorkloadStep } from 'helios-raft/testing'

export interface Deposit {
  readonly account: string
  readonly cents: number
}

export const JSON_VALUES = { valueEncoding: 'json' } as const

/** A LevelState with a constructor of its own. From version 2 on, it charges a fee. */
export class Bank extends LevelState<Deposit, number> {
  readonly version: number = 2
  readonly #fee: number

  constructor(fee = 1) {
    super({ feedBytes: 0 })
    this.#fee = fee
  }

  protected override validate({ cents }: Deposit): void {
    if (cents <= 0) throw new RangeError('a deposit must be positive')
  }

  protected override execute(deposit: Deposit, transaction: LevelTransaction, context: ApplyContext): number {
    const accounts = transaction.database<string, number>('accounts', JSON_VALUES)
    const balance = (accounts.get(deposit.account) ?? 0) + deposit.cents - ((context.version ?? 1) >= 2 ? this.#fee : 0)
    accounts.put(deposit.account, balance)
    return balance
  }

  balance(account: string): number {
    return this.database<string, number>('accounts', JSON_VALUES).get(account) ?? 0
  }
}

interface Stored {
  total: number
  readonly receipts: number[][]
}

/** A total in a file, behind a custom `disk` whose I/O is synchronous. Like SQLite's, its snapshots read the last commit. */
export class FileTotal implements StateMachine<Deposit, number, Uint8Array> {
  protected stored: Stored | null = null
  protected path = ''

  readonly disk: StateDisk = {
    open: ({ folder = '' }) => {
      this.path = join(folder, 'total.json')
      this.stored = this.#read()
      return this.stored.receipts.map((receipt) => Uint8Array.from(receipt))
    },
    commit: ({ receipt }) => {
      this.open.receipts.push([...receipt])
      this.save()
    },
    close: () => {
      this.stored = null
    },
  }

  protected get open(): Stored {
    if (this.stored === null) throw new Error('the total is not open')
    return this.stored
  }

  get total(): number {
    return this.open.total
  }

  apply = ({ cents }: Deposit): number => (this.open.total += cents)

  snapshot(): Uint8Array | Promise<Uint8Array> {
    return Buffer.from(String(this.#read().total))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.open.total = Number(await text(chunks))
  }

  protected save(): void {
    writeFileSync(this.path, JSON.stringify(this.open))
  }

  #read(): Stored {
    return existsSync(this.path) ? JSON.parse(readFileSync(this.path, 'utf8')) : { total: 0, receipts: [] }
  }
}

/** Returns 30 proposals, one every 100 ms. */
export function workloadOf<Command>(commandAt: (at: number) => Command): WorkloadStep<Command>[] {
  return Array.from({ length: 30 }, (_, at) => {
    return { atMs: 100 * at, client: at % 3, on: 'any', action: { type: 'propose', command: commandAt(at) } }
  })
}

export const depositAt = (at: number): Deposit => ({ account: at % 2 === 0 ? 'ann' : 'bob', cents: 10 + at })

const restartsAt = (atMs: number): Fault[] => ['n1', 'n2', 'n3'].map((node) => ({ atMs, type: 'restart', node }))

/** Crashes n2 between two commits, and restarts it. */
export const CRASH: readonly Fault[] = [{ atMs: 1_030, type: 'crash', node: 'n2' }, ...restartsAt(1_200)]

/** Wipes n3, which rejoins after the log was compacted. */
export const WIPE: readonly Fault[] = [
  { atMs: 1_500, type: 'wipe', node: 'n3' },
  { atMs: 1_600, type: 'remove', node: 'n3' },
  { atMs: 3_500, type: 'snapshot', node: 'n1' },
  { atMs: 3_500, type: 'snapshot', node: 'n2' },
  { atMs: 4_000, type: 'restart', node: 'n3' },
  { atMs: 4_100, type: 'add', node: 'n3' },
]
