// Counts client outcomes and measures write availability.
import type { Answer, ChaosInput } from '../checker/operations.js'
import { Pauses, type PauseSummary } from './pauses.js'

/** Length of an availability slot. A slot counts as available if a write was acknowledged during it. */
const SLOT_MS = 100
/** Maximum number of unexpected responses to keep. */
const MAX_UNEXPECTED = 20

/** Workload statistics for a run. */
export interface LoadSummary {
  readonly ok: number
  readonly rejected: number
  readonly unknown: number
  /** Number of scripts that completed successfully. */
  readonly scripts: number
  readonly acknowledgedWrites: number
  /** Fraction of the time during which writes were acknowledged, from 0 to 1. */
  readonly availability: number
  /** The longest time without an acknowledged write, ms. */
  readonly longestGapMs: number
  readonly pauses: PauseSummary
}

export class Tally {
  readonly #outcomes = { ok: 0, rejected: 0, unknown: 0 }
  /** Descriptions of undocumented responses. */
  readonly unexpected: string[] = []
  readonly pauses = new Pauses()
  acknowledgedWrites = 0
  #scripts = 0
  #longestGapMs = 0
  readonly #startedMs = performance.now()
  #lastWriteMs = this.#startedMs
  #slots = 0
  #lastSlot = -1

  count(outcome: Answer['outcome'], input: ChaosInput): void {
    this.#outcomes[outcome] += 1
    if (outcome === 'ok' && 'script' in input) this.#scripts += 1
    if (outcome !== 'ok' || isRead(input)) return
    const nowMs = performance.now()
    this.acknowledgedWrites += 1
    this.#pauseUntil(nowMs)
    this.#lastWriteMs = nowMs
    const slot = Math.floor((nowMs - this.#startedMs) / SLOT_MS)
    if (slot === this.#lastSlot) return
    this.#lastSlot = slot
    this.#slots += 1
  }

  recordUnexpected(text: string): void {
    if (this.unexpected.length < MAX_UNEXPECTED) this.unexpected.push(text)
  }

  get operations(): number {
    return this.#outcomes.ok + this.#outcomes.rejected + this.#outcomes.unknown
  }

  /** Returns the statistics since the start of the run. */
  summary(): LoadSummary {
    const slots = Math.max(1, Math.floor((performance.now() - this.#startedMs) / SLOT_MS))
    this.#pauseUntil(performance.now())
    const { acknowledgedWrites, pauses } = this
    const times = { availability: Math.min(1, this.#slots / slots), longestGapMs: this.#longestGapMs, pauses }
    return { ...this.#outcomes, scripts: this.#scripts, acknowledgedWrites, ...times }
  }

  #pauseUntil(nowMs: number): void {
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastWriteMs)
    this.pauses.record(nowMs - this.#lastWriteMs)
  }
}

function isRead(input: ChaosInput): boolean {
  return input.op === 'transaction' ? input.steps.every(({ op }) => op === 'get') : input.op === 'get'
}
