// What the run tells a node's process, which `preload.ts` does there.

/** Over the channel between the two processes. */
export type Order =
  /** The wall clock of this process is that far from the machine's, ms. */
  | { readonly chaos: 'clock'; readonly offsetMs: number }
  /** Every write to a file fails as on a full disk. */
  | { readonly chaos: 'disk'; readonly isFull: boolean }
  /** It dies at once, and its last writes were never made. */
  | { readonly chaos: 'crash' }

/** In the environment of the process, as JSON. */
export interface Beginning {
  readonly offsetMs: number
  /** Connections to the port on the left go to the one on the right. */
  readonly detours: Readonly<Record<number, number>>
  /** A fault on purpose: writes younger than that are lost in a crash, though they were synced, ms. */
  readonly forgetsMs: number
}

export const BEGINNING = 'HELIOS_CHAOS_BEGINNING'
