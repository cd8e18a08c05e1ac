// Control messages from the chaos runner to a node process, where `preload.ts` executes them.

/** A control message, sent over the IPC channel. */
export type ControlMessage =
  /** Offsets the process's wall clock from the machine's by `offsetMs`. */
  | { readonly chaos: 'clock'; readonly offsetMs: number }
  /** Every write to a file fails as on a full disk. */
  | { readonly chaos: 'disk'; readonly isFull: boolean }
  /** Kills the process immediately and discards its most recent writes. */
  | { readonly chaos: 'crash' }

/** Initial fault settings, passed to the process as JSON in an environment variable. */
export interface InitialFaults {
  readonly offsetMs: number
  /** Port redirects: a connection to a key's port goes to the value's port instead. */
  readonly detours: Readonly<Record<number, number>>
  /** Seeded bug: a crash loses writes younger than this many ms, even though they were fsynced. */
  readonly forgetsMs: number
}

export const INITIAL_FAULTS_VARIABLE = 'HELIOS_CHAOS_BEGINNING'
