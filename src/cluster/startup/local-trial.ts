// A program that is tried out by `helios-raft try`: several copies of it run on this machine, whatever addresses it has
// for its real deployment. Each copy finds its place in a global that only that command sets, before the program is
// loaded.
import { refuse } from '../../option-checks.js'
import type { ClusterOptions } from '../options.js'

/** Key of a `TryOut` in the global object. */
const TRY_OUT: unique symbol = Symbol.for('helios-raft/try-out') as never

/** The place of one copy. */
interface TryOut {
  readonly id: string
  /** Ports of loopback, by id. */
  readonly members: Readonly<Record<string, string>>
  readonly directory: string
  readonly secret: string
}

/** The program's options; in a trial run, with the ids, addresses and directory of the trial. */
export function triedOut(options: ClusterOptions): ClusterOptions {
  const place = (globalThis as { readonly [TRY_OUT]?: TryOut })[TRY_OUT]
  if (place === undefined || options.transport !== undefined) return options
  const ids = Object.keys(options.members ?? place.members)
  if (!ids.includes(place.id)) {
    refuse(
      `members has ${ids.join(', ')}, and '${place.id}' is tried out: say helios-raft try --ids ${ids.join(',')} PROGRAM`,
    )
  }
  // The copies create their cluster, so each of them votes.
  const { join, votes, listen, tls, insecure, storage, ...rest } = options
  return { ...rest, ...place }
}
