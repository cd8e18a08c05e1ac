/** The result of a run. */
export interface LeaseRun {
  readonly seconds: number
  /** Successful reads of any consistency. */
  readonly reads: number
  /** Reads that were definitely served from the node's own lease, without a heartbeat round. */
  readonly leaseReads: number
  /** Reads with consistency `lease` on a node that was not the leader. */
  readonly followerReads: number
  /** Reads with consistency `local` and a `maxStalenessMs`. */
  readonly localReads: number
  readonly writes: number
  readonly unknownWrites: number
  readonly stops: number
  readonly suspends: number
  /** Times that another node became leader and wrote while the old leader was paused. */
  readonly takeovers: number
  readonly kills: number
  readonly reconfigurations: number
  readonly transfers: number
  /** Calls that never settled. */
  readonly unsettled: number
  /** Number of failed calls per error code. */
  readonly codes: Readonly<Record<string, number>>
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  /** The operations that can't be linearized. */
  readonly text: string | null
}

export function run(options: {
  readonly directory: string
  readonly seconds: number
  readonly onFault?: (
    progress: Pick<LeaseRun, 'seconds' | 'reads' | 'leaseReads' | 'writes'> & { readonly name: string },
  ) => void
}): Promise<LeaseRun>
