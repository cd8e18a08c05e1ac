// Support for a trial (`helios-raft try`), which runs several instances of a program on this machine, regardless of the
// addresses configured for production. Each instance reads its settings from a global that only that command sets,
// before the program loads.
import { refuse } from '../../base/option-checks.js'
import type { ClusterOptions } from '../options.js'

/** Key of a `TrialSettings` in the global object. Its text must stay, because the command may be from another release. */
const TRIAL_KEY: unique symbol = Symbol.for('helios-raft/try-out') as never

/** The settings of one instance. */
interface TrialSettings {
  readonly id: string
  /** Loopback addresses, by member id. */
  readonly members: Readonly<Record<string, string>>
  readonly directory: string
  readonly secret: string
}

/** Returns the options unchanged or, under `helios-raft try`, with the trial's ids, addresses and directory. */
export function withTrialSettings(options: ClusterOptions): ClusterOptions {
  const trial = (globalThis as { readonly [TRIAL_KEY]?: TrialSettings })[TRIAL_KEY]
  if (trial === undefined || options.transport !== undefined) return options
  const ids = Object.keys(options.members ?? trial.members)
  if (!ids.includes(trial.id)) {
    refuse(
      `members has ${ids.join(', ')}, and '${trial.id}' is not among them: run helios-raft try --ids ${ids.join(',')} PROGRAM`,
    )
  }
  // Drop the production settings: the trial instances bootstrap their own local cluster, in which all of them vote.
  const { join, votes, listen, tls, insecure, storage, ...rest } = options
  return { ...rest, ...trial }
}
