// Whether commands that need a newer data version may be proposed. A node that has just started, or a new cluster, is briefly at the old
// version, so the first command that needs the new one waits. If the wait times out, a member runs an older release, and later commands are
// refused at once. A node that has no leader, or hasn't applied the log yet, can't draw that conclusion.
import { setTimeout as wait } from 'node:timers/promises'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { CommandError } from './arguments.js'
import { LOADING, NO_LEADER } from './raft-errors.js'

/** Longest wait, ms. */
export const RISE_MS = 3_000
const LOOK_MS = 20

export const TOO_OLD =
  'ERR not run: a member of the cluster runs an older release that does not know this command, or knows only database 0. It works when all members run this release'

export interface DataVersion {
  readonly inForce: number
  /** Whether it is worth waiting for the next one. */
  readonly mayRise: boolean
  /** The error for the client when it isn't. */
  readonly refusal: string
  /** Resolves when a command should be tried again. Never rejects. */
  rise(): Promise<void>
}

/** The cluster may come to the version that the command needs within a moment. `Again` in step.ts tells what follows. */
export class NotYet extends Error {}

/** A member can't run the command, or this node can't tell. */
export class TooOld extends CommandError {}

/** Throws NotYet or TooOld unless commands of that version may enter the log. */
export function requireVersion(version: number, { dataVersion }: { readonly dataVersion: DataVersion }): void {
  if (version <= dataVersion.inForce) return
  throw dataVersion.mayRise ? new NotYet() : new TooOld(dataVersion.refusal)
}

/** How much of the log a node knows: all that is committed, a part of it, or nothing certain. */
type Standing = 'current' | 'behind' | 'leaderless'

interface StandingStatus {
  readonly leader: object | null
  readonly commitIndex: number
  readonly lastApplied: number
}

export class VersionOfMachine implements DataVersion {
  readonly #machine: Pick<KvStateMachine, 'version' | 'versionInForce'>
  readonly #status: () => StandingStatus
  readonly #riseMs: number
  #rising: Promise<void> | null = null
  /** By all commands so far, in each standing. */
  readonly #waitedMs: Record<Standing, number> = { current: 0, behind: 0, leaderless: 0 }

  constructor(
    machine: Pick<KvStateMachine, 'version' | 'versionInForce'>,
    options: { readonly status: () => StandingStatus; readonly riseMs: number },
  ) {
    this.#machine = machine
    this.#status = options.status
    this.#riseMs = options.riseMs
  }

  get inForce(): number {
    return this.#machine.versionInForce
  }

  /** At least once for each standing: the entry that raises it may be under way. */
  get mayRise(): boolean {
    const standing = this.#standing
    return standing !== 'leaderless' && this.#waitedMs[standing] <= this.#riseMs && this.inForce < this.#machine.version
  }

  get refusal(): string {
    return { current: TOO_OLD, behind: LOADING, leaderless: NO_LEADER }[this.#standing]
  }

  rise(): Promise<void> {
    this.#rising ??= this.#wait().finally(() => {
      this.#rising = null
    })
    return this.#rising
  }

  get #standing(): Standing {
    const { leader, commitIndex, lastApplied } = this.#status()
    return leader === null ? 'leaderless' : lastApplied < commitIndex ? 'behind' : 'current'
  }

  /** Until a newer version is in force, which may be all that the command needs, or it isn't worth it any more. */
  async #wait(): Promise<void> {
    const { inForce } = this
    while (this.mayRise && this.inForce === inForce) {
      await wait(LOOK_MS)
      this.#waitedMs[this.#standing] += LOOK_MS
    }
  }
}
