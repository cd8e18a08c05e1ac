// Support for `helios-raft try`, which runs several instances of a program on this machine, regardless of the addresses
// configured for production. Each instance reads its settings from a global that only that command sets, before the
// program loads.
import { refuse } from '../../option-checks.js'
import type { ClusterOptions } from '../options.js'

/** Key of a `TryOut` in the global object. */
const TRY_OUT: unique symbol = Symbol.for('helios-raft/try-out') as never

/** The settings of one instance. */
interface TryOut {
  readonly id: string
  /** Loopback addresses, by member id. */
  readonly members: Readonly<Record<string, string>>
  readonly directory: string
  readonly secret: string
}

/** Returns the options unchanged or, under `helios-raft try`, with the trial's ids, addresses and directory. */
export function triedOut(options: ClusterOptions): ClusterOptions {
  const place = (globalThis as { readonly [TRY_OUT]?: TryOut })[TRY_OUT]
  if (place === undefined || options.transport !== undefined) return options
  const ids = Object.keys(options.members ?? place.members)
  if (!ids.includes(place.id)) {
    refuse(
      `members has ${ids.join(', ')}, and '${place.id}' is tried out: say helios-raft try --ids ${ids.join(',')} PROGRAM`,
    )
  }
  // The instances bootstrap their own cluster, so all of them vote.
  const { join, votes, listen, tls, insecure, storage, ...rest } = options
  return { ...rest, ...place }
}
