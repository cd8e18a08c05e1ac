// IPC messages between the lock benchmark's driver and its worker processes.

export interface LockSetup {
  readonly id: string
  readonly members: Readonly<Record<string, string>>
  readonly directory: string
  readonly aliveMs: number
}

export type LockCommand =
  /** Requests one lock with `calls` concurrent calls, each of which holds it briefly. */
  | { readonly order: 'queue'; readonly lock: string; readonly calls: number }
  /** Acquires each of the locks in a loop, holding it for `holdMs` each time. */
  | { readonly order: 'cycle'; readonly locks: number; readonly holdMs: number }
  | { readonly order: 'look' }

export type LockEvent =
  | { readonly news: 'ready' | 'queued' }
  /** `at` is in ms, on the monotonic clock that all processes of a machine share. */
  | { readonly news: 'held' | 'ended'; readonly lock: string; readonly token: number; readonly at: number }
  | { readonly news: 'look'; readonly isLeader: boolean; readonly entries: number }
