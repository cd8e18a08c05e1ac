// Reads the ledger through ReplicatedLevel: statements, a feed of new entries, and an audit. It never writes.
import { LevelError, type LevelSource, ReplicatedLevel, type ReplicatedSnapshot } from 'helios-raft/abstract-level'
import { type Account, AS_JSON, type Entry, entryKey } from './ledger.js'

export interface Audit {
  readonly entryCount: number
  readonly balanceCents: Readonly<Record<string, number>>
  /** The discrepancies that the audit found; empty if the books balance. */
  readonly problems: readonly string[]
}

export class Books {
  readonly #accounts: ReplicatedLevel<string, Account>
  readonly #entries: ReplicatedLevel<string, Entry>

  constructor(source: LevelSource, timeoutMs: number) {
    this.#accounts = new ReplicatedLevel(source, 'accounts', { ...AS_JSON, timeoutMs })
    this.#entries = new ReplicatedLevel(source, 'entries', { ...AS_JSON, timeoutMs })
  }

  /** Returns an account's most recent entries, newest first. */
  statement(account: string, limit: number): Promise<Entry[]> {
    return this.#entries.values({ ...entriesAfter(account, 0), reverse: true, limit }).all()
  }

  /**
   * Yields each ledger entry of an account once and in order: first the existing entries, then new ones as they are
   * added.
   */
  async *follow(account: string): AsyncGenerator<Entry> {
    for (let last = 0; ;) {
      try {
        for await (const entry of this.#followAfter(account, last)) {
          last = entry.number
          yield entry
        }
        return
      } catch (error) {
        // The change feed has dropped older changes, so read the missed entries from the database instead.
        if (!(error instanceof LevelError && error.code === 'LEVEL_FEED_GAP')) throw error
      }
    }
  }

  /** Checks that each balance is the sum of its entries, and that all balances add up to zero. */
  async audit(): Promise<Audit> {
    // Read both databases from one snapshot, so that the audit is consistent while transfers continue.
    const snapshot = await this.#snapshot()
    try {
      const balanceCents: Record<string, number> = {}
      const problems: string[] = []
      let entryCount = 0
      let total = 0
      for await (const [name, account] of this.#accounts.iterator({ snapshot })) {
        let sum = 0
        for await (const { cents } of this.#entries.values({ ...entriesAfter(name, 0), snapshot })) {
          sum += cents
          entryCount += 1
        }
        if (sum !== account.balanceCents) problems.push(`${name} has ${account.balanceCents}, but entries for ${sum}`)
        balanceCents[name] = account.balanceCents
        total += account.balanceCents
      }
      if (total !== 0) problems.push(`the balances add up to ${total}`)
      return { entryCount, balanceCents, problems }
    } finally {
      await snapshot.close()
    }
  }

  async *#followAfter(account: string, number: number): AsyncGenerator<Entry> {
    const snapshot = await this.#snapshot()
    let after: string
    try {
      yield* this.#entries.values({ ...entriesAfter(account, number), snapshot })
      after = await snapshot.cursor()
    } finally {
      await snapshot.close()
    }
    for await (const { operations } of this.#entries.changes({ after })) {
      for (const operation of operations) {
        if (operation.type === 'put' && operation.value.account === account) yield operation.value
      }
    }
  }

  /**
   * Takes a snapshot once the database is open. Unlike other Level methods, `snapshot()` doesn't itself wait for the
   * database to open.
   */
  async #snapshot(): Promise<ReplicatedSnapshot> {
    await this.#entries.open({ passive: true })
    return this.#entries.snapshot()
  }
}

function entriesAfter(account: string, number: number): { gt: string; lte: string } {
  return { gt: entryKey(account, number), lte: entryKey(account, Number.MAX_SAFE_INTEGER) }
}
