// Checks mutual exclusion in true simulation time: two processes never have an unaborted signal for the same lock or
// role, fencing tokens only increase, and no `once` job runs again before its `forMs` has elapsed.
import type { NodeId } from '../../../../dist/core/types.js'
import type { Incarnation } from '../../../../dist/cluster/state/part.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import type { AppliedEntry } from './layer-machine.js'

/** A lock, role or job that was granted to a process. */
export interface Given {
  /** Its label, such as `lock a`. */
  readonly what: string
  readonly by: NodeId
  readonly gate: ProcessGate
  readonly token: number
  /** Only the owning process may read this signal, because reading it can abort it. */
  readonly signal: AbortSignal
  /** Whether the signal's abort listeners have been called. */
  readonly isTold: () => boolean
}

/** A call of `once`. Its timestamps are in true simulation time. */
interface JobCall {
  readonly askedAt: number
  readonly forMs: number
  readonly aliveMs: number
  /**
   * When the calling process last restored a snapshot, which carries no information about earlier jumps of log time.
   */
  readonly restoredAt: number
}

/**
 * Maximum rate of log time relative to true time: a leader's clock may run 10 % fast, and log time 10 % faster than
 * that.
 */
const FASTEST_LOG_TIME = 1.21
/**
 * Maximum skew between two wall clocks, in ms. A new leader that has seen no log time yet starts from its own wall
 * clock.
 */
const WALL_SKEW_MS = 1_000
/** A delay just long enough for everything due at the current instant to run first, in ms. */
const MOMENT_MS = 0.001
/** Poll interval for a paused process, in ms. */
const PAUSED_POLL_MS = 20

export class ExclusionChecker {
  readonly #timeline: Timeline
  readonly #invariants: Invariants
  readonly #coverage: Coverage
  readonly #held = new Map<string, readonly Given[]>()
  readonly #lastToken = new Map<string, number>()
  readonly #jobs = new Map<string, { readonly askedAt: number; readonly by: NodeId }>()
  /** The log indexes of each incarnation's first and last heartbeat. */
  readonly #incarnations = new Map<Incarnation, { readonly first: number; readonly last: number }>()

  constructor(timeline: Timeline, invariants: Invariants, coverage: Coverage) {
    this.#timeline = timeline
    this.#invariants = invariants
    this.#coverage = coverage
  }

  /** The processes that currently hold a lock, role or job. */
  get holders(): readonly NodeId[] {
    return [...new Set([...this.#held.values()].flatMap((all) => all.filter(isHeld).map(({ by }) => by)))]
  }

  /** Returns whether a live process has an unaborted signal for this lock, role or job. */
  hasHolder(what: string): boolean {
    return this.#held.get(what)?.some(isHeld) === true
  }

  /** Called once for each entry, in log order. */
  applied({ index, command, answer }: AppliedEntry): void {
    if (command[0] !== 'processes' || command[1].type === 'silent' || answer.type !== 'alive') return
    this.#incarnations.set(answer.process, {
      first: this.#incarnations.get(answer.process)?.first ?? index,
      last: index,
    })
  }

  /** Records the start of a task. It holds its grant until its signal aborts, even after the task has returned. */
  begins(given: Given): void {
    if (given.gate.isDead || !this.#isNewer(given)) return
    const others = (this.#held.get(given.what) ?? []).filter(isHeld)
    this.#held.set(given.what, [...others, given])
    for (const other of others) {
      this.#expectAborted(other, given)
      if (other.gate.isPaused) this.#expectAbortedOnResume(other, given)
    }
  }

  /** Records the end of a job. Its signal doesn't abort in that case, but another process may now run it. */
  ends(given: Given): void {
    const all = this.#held.get(given.what) ?? []
    this.#held.set(
      given.what,
      all.filter((other) => other !== given),
    )
  }

  /** Records the start of a `once` job. */
  beginsJob(given: Given, call: JobCall): void {
    const { askedAt, forMs } = call
    if (given.gate.isDead) return
    this.begins(given)
    const before = this.#jobs.get(given.what)
    this.#jobs.set(given.what, { askedAt, by: given.by })
    const { nowMs } = this.#timeline
    if (before === undefined) return
    const passedMs = nowMs - before.askedAt + this.#leapsSince(before.askedAt, call)
    if (passedMs >= forMs / FASTEST_LOG_TIME - WALL_SKEW_MS) return
    const times = `${before.by} had asked for it at ${before.askedAt}, for ${forMs} ms`
    this.#invariants.fail('once-in-time', `${given.by} begins ${given.what} at ${nowMs}, and ${times}`)
  }

  /**
   * Returns how far log time has jumped ahead in ways that the caller needn't have detected, in ms. A leader that has
   * seen no entry since it started trusts its wall clock, however wrong that is. The `log-time-pace` check ensures that
   * no other leader does.
   */
  #leapsSince(atMs: number, { aliveMs, restoredAt }: JobCall): number {
    const { committed } = this.#invariants
    let leapsMs = 0
    for (let index = committed.lastIndexAt(atMs); index < committed.lastIndex; index++) {
      const last = committed.at(index)
      const next = committed.at(index + 1)
      if (last === undefined || next === undefined) continue
      const leapMs = next.entry.timestamp - last.entry.timestamp - (next.committedAtMs - last.committedAtMs)
      if (leapMs <= WALL_SKEW_MS) continue
      const isLivedThrough = [...this.#incarnations.values()].some((life) => life.first <= index && index < life.last)
      leapsMs += isLivedThrough && restoredAt < next.committedAtMs ? Math.min(leapMs, aliveMs) : leapMs
    }
    return leapsMs
  }

  #isNewer({ what, by, token }: Given): boolean {
    const last = this.#lastToken.get(what) ?? 0
    this.#lastToken.set(what, Math.max(last, token))
    if (token > last) return true
    this.#invariants.fail('token-grows', `${by} was given ${what} with the token ${token} after ${last}`)
    return false
  }

  /** Expects a task that resumes after a process pause to find its signal aborted, before any timer has fired. */
  #expectAbortedOnResume(other: Given, given: Given): void {
    other.gate.enterFirst(() => {
      this.#coverage.count('layer.pausedPastLease')
      if (other.signal.aborted) return
      this.#invariants.fail(
        'one-holder',
        `${other.by} wakes and still holds ${given.what}, which ${given.by} was given`,
      )
    })
  }

  /**
   * Expects the previous holder's signal to abort. A paused process can't abort anything, but does no work either. It
   * must abort on resuming, before everything due at that instant has run.
   */
  #expectAborted(other: Given, given: Given, since: number = this.#timeline.nowMs): void {
    const { isPaused } = other.gate
    this.#timeline.after(isPaused ? PAUSED_POLL_MS : MOMENT_MS, () => {
      const hasEnded = this.#held.get(other.what)?.includes(other) !== true
      if (hasEnded || !isHeld(other)) return
      if (isPaused || other.gate.isPaused) return this.#expectAborted(other, given, since)
      const tokens = `with the tokens ${other.token} and ${given.token}`
      this.#invariants.fail('one-holder', `${other.by} and ${given.by} both hold ${given.what} at ${since}, ${tokens}`)
    })
  }
}

function isHeld({ gate, isTold }: Given): boolean {
  return !gate.isDead && !isTold()
}
