// Replicated locks that expire: one correct state machine, and three that only look correct.
import type { ApplyContext, StateMachine } from 'helios-raft'

export interface Acquire {
  readonly lock: string
  readonly owner: string
  readonly forMs: number
}

/** A new token for the new holder, or null if another owner holds the lock. */
type Token = number | null

interface Held {
  readonly owner: string
  readonly untilMs: number
}

export class Locks implements StateMachine<Acquire, Token> {
  /** Commands continue during a snapshot, so `snapshot` copies the state before it streams. */
  readonly concurrentSnapshots = true
  protected held = new Map<string, Held>()
  protected lastToken = 0

  readonly apply = ({ lock, owner, forMs }: Acquire, context: ApplyContext): Token => {
    const nowMs = this.time(context)
    const holder = this.held.get(lock)
    if (holder !== undefined && holder.owner !== owner && holder.untilMs > nowMs) return null
    this.held.set(lock, { owner, untilMs: nowMs + forMs })
    this.lastToken += 1
    return this.lastToken
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return linesOf([this.lastToken, ...this.sorted()])
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [lastToken, ...held] = (await valuesOf(chunks)) as [number, ...[string, Held][]]
    this.held = new Map(held)
    this.lastToken = lastToken
  }

  /** Uses the entry's timestamp, the only clock that is the same on every node. */
  protected time(context: ApplyContext): number {
    return context.timestamp
  }

  /** Returns the locks sorted by name, because a Map's insertion order differs after a restore. */
  protected sorted(): [string, Held][] {
    return [...this.held].sort(([one], [other]) => (one < other ? -1 : 1))
  }
}

/** Reads the local clock, which differs between machines. */
export class LocksByWallClock extends Locks {
  readonly #wallClock: () => number

  constructor(wallClock: () => number) {
    super()
    this.#wallClock = wallClock
  }

  protected override time(): number {
    return this.#wallClock()
  }
}

/** After a restart from a snapshot, tokens start again at 1. */
export class LocksWithoutToken extends Locks {
  override snapshot(): AsyncIterable<Uint8Array> {
    return linesOf([0, ...this.sorted()])
  }
}

/** Reads the locks lazily while the snapshot is being written, by which time later commands may have changed them. */
export class LocksReadLazily extends Locks {
  override async *snapshot(): AsyncGenerator<Uint8Array> {
    yield* linesOf([this.lastToken])
    for (const held of this.held) yield* linesOf([held])
  }
}

async function* linesOf(values: readonly unknown[]): AsyncGenerator<Uint8Array> {
  for (const value of values) yield new TextEncoder().encode(`${JSON.stringify(value)}\n`)
}

async function valuesOf(chunks: AsyncIterable<Uint8Array>): Promise<unknown[]> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true })
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown)
}
