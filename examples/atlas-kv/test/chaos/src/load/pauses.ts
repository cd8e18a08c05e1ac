// Attributes each pause between two acknowledged writes to the faults that were active during it.

/** The longest write pause for each kind of fault, in ms. */
export interface PauseSummary {
  /** Longest pause by kind. Faults overlap, so a pause counts toward every fault that was active during it. */
  readonly longestMs: ReadonlyMap<string, number>
  /** Longest pause by kind while no other fault was active. Kinds that never occurred alone are omitted. */
  readonly longestAloneMs: ReadonlyMap<string, number>
}

interface Fault {
  readonly kind: string
}

export class Pauses implements PauseSummary {
  readonly longestMs = new Map<string, number>()
  readonly longestAloneMs = new Map<string, number>()
  readonly #active = new Set<Fault>()
  /** Faults that have been active at any time since the last write. */
  #touched = new Set<Fault>()

  /** Marks a fault as active. Returns a function that marks it as healed. */
  begin(kind: string): () => void {
    const fault = { kind }
    this.#active.add(fault)
    this.#touched.add(fault)
    return () => void this.#active.delete(fault)
  }

  /** Records a pause of `ms` that has just ended. */
  record(ms: number): void {
    const tables = this.#touched.size === 1 ? [this.longestMs, this.longestAloneMs] : [this.longestMs]
    for (const { kind } of this.#touched) {
      for (const table of tables) table.set(kind, Math.max(ms, table.get(kind) ?? 0))
    }
    this.#touched = new Set(this.#active)
  }
}
