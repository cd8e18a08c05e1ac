// What tasks hold, by the true time of the simulation: at no moment do two processes have an unaborted signal of one lock or role, tokens
// only grow, and no job begins again before its time is over.
import type { NodeId } from '../../../../dist/core/types.js'
import type { Incarnation } from '../../../../dist/cluster/state/part.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import type { AppliedEntry } from './layer-machine.js'

/** What somebody was given. */
export interface Given {
  /** Such as `lock a`. */
  readonly what: string
  readonly by: NodeId
  readonly gate: ProcessGate
  readonly token: number
  /** Only its own process may ask it, because asking can abort it. */
  readonly signal: AbortSignal
  /** Whether the listeners of the signal were called. */
  readonly isTold: () => boolean
}

/** A call of `once`. Its moments are true time. */
interface JobCall {
  readonly askedAt: number
  readonly forMs: number
  readonly aliveMs: number
  /** When its process last got its state from a snapshot, which says nothing of jumps before it. */
  readonly restoredAt: number
}

/** By how much log time may go faster than true time: the clock of a leader by a tenth, and log time by a tenth of that. */
const FASTEST_LOG_TIME = 1.21
/** How far two wall clocks are apart, ms. A new leader that knows no log time yet begins with its own. */
const WALL_SKEW_MS = 1_000
/** When all that is due at one moment has run, ms. */
const MOMENT_MS = 0.001
/** Between two looks at a process that stands still, ms. */
const PAUSED_LOOK_MS = 20

export class ExclusionChecker {
  readonly #timeline: Timeline
  readonly #invariants: Invariants
  readonly #coverage: Coverage
  readonly #held = new Map<string, readonly Given[]>()
  readonly #lastToken = new Map<string, number>()
  readonly #jobs = new Map<string, { readonly askedAt: number; readonly by: NodeId }>()
  /** The entries at which each life of a process was heard first and last. */
  readonly #lives = new Map<Incarnation, { readonly first: number; readonly last: number }>()

  constructor(timeline: Timeline, invariants: Invariants, coverage: Coverage) {
    this.#timeline = timeline
    this.#invariants = invariants
    this.#coverage = coverage
  }

  /** Processes that hold something now. */
  get holders(): readonly NodeId[] {
    return [...new Set([...this.#held.values()].flatMap((all) => all.filter(isHeld).map(({ by }) => by)))]
  }

  /** Called once for each entry, in their order. */
  applied({ index, command, answer }: AppliedEntry): void {
    if (command[0] !== 'processes' || command[1].type === 'silent' || answer.type !== 'alive') return
    this.#lives.set(answer.process, { first: this.#lives.get(answer.process)?.first ?? index, last: index })
  }

  /** A task begins. It holds what it was given until its signal aborts, also after it has ended. */
  begins(given: Given): void {
    if (given.gate.isDead || !this.#isNewer(given)) return
    const others = (this.#held.get(given.what) ?? []).filter(isHeld)
    this.#held.set(given.what, [...others, given])
    for (const other of others) {
      this.#expectAborted(other, given)
      if (other.gate.isPaused) this.#expectAnswer(other, given)
    }
  }

  /** A job has ended: its signal doesn't abort then, and another process may have it. */
  ends(given: Given): void {
    const all = this.#held.get(given.what) ?? []
    this.#held.set(
      given.what,
      all.filter((other) => other !== given),
    )
  }

  /** A job of `once` begins. */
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
   * By how much log time has leapt ahead without the caller having to notice, ms. A leader that has had no entry since its start believes
   * its wall clock, however wrong that is. The check `log-time-pace` sees to it that no other leader does.
   */
  #leapsSince(atMs: number, { aliveMs, restoredAt }: JobCall): number {
    const { committed } = this.#invariants
    let leapsMs = 0
    for (let index = committed.lastIndexAt(atMs); index < committed.lastIndex; index++) {
      const [last, next] = [committed.at(index), committed.at(index + 1)]
      if (last === undefined || next === undefined) continue
      const leapMs = next.entry.timestamp - last.entry.timestamp - (next.committedAtMs - last.committedAtMs)
      if (leapMs <= WALL_SKEW_MS) continue
      const isLivedThrough = [...this.#lives.values()].some((life) => life.first <= index && index < life.last)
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

  /** A task that goes on after its process stood still asks its signal before any timer has fired. */
  #expectAnswer(other: Given, given: Given): void {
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
   * A process that stands still can't abort anything, and does nothing either. When it wakes it has to, before all that is due at that
   * moment has run.
   */
  #expectAborted(other: Given, given: Given, since: number = this.#timeline.nowMs): void {
    const { isPaused } = other.gate
    this.#timeline.after(isPaused ? PAUSED_LOOK_MS : MOMENT_MS, () => {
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
