// Decides whether commands that need a newer data version may be proposed. A node that has just started, or a new
// cluster, is briefly at the old version, so the first command that needs the new one waits. If the wait times out,
// some member must be running an older release, and later commands are rejected immediately. A node that has no leader,
// or hasn't applied the log yet, can't draw that conclusion.
import { setTimeout as wait } from 'node:timers/promises'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { CommandError } from './arguments.js'
import { LOADING, NO_LEADER } from './raft-errors.js'

/** Maximum wait for a version upgrade, in ms. */
export const UPGRADE_WAIT_MS = 3_000
const POLL_MS = 20

export const TOO_OLD =
  'ERR not run: a member of the cluster runs an older release that does not know this command, or knows only database 0. It works when all members run this release'

export interface DataVersion {
  readonly inForce: number
  /** Whether it is worth waiting for a newer version. */
  readonly mayRise: boolean
  /** The error to send to the client when waiting is pointless. */
  readonly refusal: string
  /** Resolves when the command should be retried. Never rejects. */
  rise(): Promise<void>
}

/**
 * Thrown when the cluster may reach the required version shortly. See `Again` in step.ts for how the command is
 * retried.
 */
export class VersionPending extends Error {}

/** Thrown when a member can't run the command, or this node can't determine whether all members can. */
export class VersionUnsupported extends CommandError {}

/** Throws VersionPending or VersionUnsupported unless commands of the given version may be appended to the log. */
export function requireVersion(version: number, { dataVersion }: { readonly dataVersion: DataVersion }): void {
  if (version <= dataVersion.inForce) return
  throw dataVersion.mayRise ? new VersionPending() : new VersionUnsupported(dataVersion.refusal)
}

/** How up to date a node is: it has applied all committed entries, only some, or has no leader and can't be sure. */
type Standing = 'current' | 'behind' | 'leaderless'

interface SyncStatus {
  readonly leader: object | null
  readonly commitIndex: number
  readonly lastApplied: number
}

export class StateMachineVersion implements DataVersion {
  readonly #machine: Pick<KvStateMachine, 'version' | 'versionInForce'>
  readonly #status: () => SyncStatus
  readonly #upgradeWaitMs: number
  #upgradeWait: Promise<void> | null = null
  /** Total time that commands have waited so far, for each sync state. */
  readonly #waitedMs: Record<Standing, number> = { current: 0, behind: 0, leaderless: 0 }

  constructor(
    machine: Pick<KvStateMachine, 'version' | 'versionInForce'>,
    options: { readonly status: () => SyncStatus; readonly riseMs: number },
  ) {
    this.#machine = machine
    this.#status = options.status
    this.#upgradeWaitMs = options.riseMs
  }

  get inForce(): number {
    return this.#machine.versionInForce
  }

  /** Allows at least one wait in each sync state, because the entry that raises the version may be in flight. */
  get mayRise(): boolean {
    const syncState = this.#syncState
    return (
      syncState !== 'leaderless' &&
      this.#waitedMs[syncState] <= this.#upgradeWaitMs &&
      this.inForce < this.#machine.version
    )
  }

  get refusal(): string {
    return { current: TOO_OLD, behind: LOADING, leaderless: NO_LEADER }[this.#syncState]
  }

  rise(): Promise<void> {
    this.#upgradeWait ??= this.#wait().finally(() => {
      this.#upgradeWait = null
    })
    return this.#upgradeWait
  }

  get #syncState(): Standing {
    const { leader, commitIndex, lastApplied } = this.#status()
    return leader === null ? 'leaderless' : lastApplied < commitIndex ? 'behind' : 'current'
  }

  /** Waits until any newer version is in effect, which may be enough for the command, or until waiting is pointless. */
  async #wait(): Promise<void> {
    const { inForce } = this
    while (this.mayRise && this.inForce === inForce) {
      await wait(POLL_MS)
      this.#waitedMs[this.#syncState] += POLL_MS
    }
  }
}
