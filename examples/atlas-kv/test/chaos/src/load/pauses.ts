// Attributes each pause between two acknowledged writes to the faults that were in force during it.

/** The longest pause of each kind of fault, ms. */
export interface PauseSummary {
  /** Faults overlap, so a pause counts for every fault that it touches. */
  readonly longestMs: ReadonlyMap<string, number>
  /** Of the pauses that touch no other fault. A kind that was never alone is missing. */
  readonly longestAloneMs: ReadonlyMap<string, number>
}

interface Fault {
  readonly kind: string
}

export class Pauses implements PauseSummary {
  readonly longestMs = new Map<string, number>()
  readonly longestAloneMs = new Map<string, number>()
  readonly #inForce = new Set<Fault>()
  /** Those that were in force at any time since the last write. */
  #touched = new Set<Fault>()

  /** Returns what ends the fault. */
  begin(kind: string): () => void {
    const fault = { kind }
    this.#inForce.add(fault)
    this.#touched.add(fault)
    return () => void this.#inForce.delete(fault)
  }

  /** A pause of that length ends now. */
  record(ms: number): void {
    const tables = this.#touched.size === 1 ? [this.longestMs, this.longestAloneMs] : [this.longestMs]
    for (const { kind } of this.#touched) {
      for (const table of tables) table.set(kind, Math.max(ms, table.get(kind) ?? 0))
    }
    this.#touched = new Set(this.#inForce)
  }
}
