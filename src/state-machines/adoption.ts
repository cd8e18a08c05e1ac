// Lets a combined state machine take over from a state machine that ran alone, which becomes its adopted part.
//
// The cluster's state machine version decides the formats, because it changes at the same index on every node, and only
// once every member supports the new one. It is the adopted part's version plus `VERSION_STEP` times the sum of the
// other parts' versions. So below `VERSION_STEP` it means what it always did, and the commands, snapshots and digests
// are exactly those of the lone state machine.
//
// The adopted part's commands never get an envelope, because one that was encoded before the version rose may enter the
// log afterwards.
import { RaftError } from '../errors.js'
import type { ApplyContext, SnapshotContext, SnapshotMeta } from '../interfaces/state-machine.js'
import { isThenable } from '../node/platform/promises.js'
import { refuse } from '../option-checks.js'
import type { PartCommand } from './part-types.js'
import type { Part } from './part.js'
import { beginSnapshot, type PartSnapshot } from './take-snapshot.js'

/** What each version of another part adds to the combined version. The adopted part's version stays below it. */
const VERSION_STEP = 1000

/** The form in the log of a command for any part but the adopted one. */
interface Envelope extends Omit<PartCommand, 'part'> {
  readonly $part: string
}

export class Adoption {
  readonly part: Part
  readonly #others: readonly Part[]

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(part: Part, parts: readonly Part[]) {
    if (part.newestVersion >= VERSION_STEP)
      refuse(`the adopted part '${part.name}' has version ${part.newestVersion}: it must be below ${VERSION_STEP}`)
    this.part = part
    this.#others = parts.filter((each) => each !== part)
    part.restored(part.versionInForce)
  }

  /** Returns the combined version, given each part's. */
  sumOf(field: 'newestVersion' | 'wantedVersion' | 'versionInForce'): number {
    return this.#others.reduce((sum, part) => sum + VERSION_STEP * part[field], this.part[field])
  }

  /**
   * Returns the highest combined version up to `maxVersion` that this program can apply. Not every number is one: 7
   * would be read as version 7 of the adopted part.
   */
  versionUpTo(maxVersion: number): number {
    const wanted = this.sumOf('wantedVersion')
    return wanted <= maxVersion ? wanted : Math.min(this.part.wantedVersion, maxVersion)
  }

  /** Returns the adopted part's share of a combined version. */
  ownVersionIn(version: number): number {
    return version % VERSION_STEP
  }

  /**
   * Gives the adopted part its share of the combined version in `context`.
   * @returns whether some members may still run the lone state machine
   * @throws RaftError RAFT_VERSION if this program doesn't support that version; RAFT_INVALID_OPTION
   */
  follow(context: { readonly version?: number | undefined } | undefined, where: string): boolean {
    // No default, because a guess would select the wrong format.
    const version = context?.version ?? refuse('a wrapper around `combine` with `adopt` must pass every context on')
    this.part.follow(this.ownVersionIn(version), where)
    return version < VERSION_STEP
  }

  /** Returns the form of a command in the log. @throws RaftError RAFT_VERSION */
  encode({ part, ...rest }: PartCommand, version: number): unknown {
    if (part === this.part.name && !isEnvelope(rest.command)) return rest.command
    if (version >= VERSION_STEP) return { $part: part, ...rest } satisfies Envelope
    const text = `a command with the field $part can't be proposed until every member runs this program and the version has risen`
    throw new RaftError('RAFT_VERSION', `${text}: rename the field, or try again then`, { retryable: true })
  }

  /** Returns the part and the command of a log entry. @throws as `follow` does */
  decode(stored: unknown, context: ApplyContext): PartCommand {
    const isAlone = this.follow(context, `entry ${context.index}`)
    if (isAlone || !isEnvelope(stored)) return { part: this.part.name, command: stored }
    return { part: stored.$part, command: stored.command, versions: stored.versions }
  }

  /** Takes a snapshot in the format of the lone state machine. */
  snapshotAlone(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    const stream = ({ chunks }: PartSnapshot): AsyncIterable<Uint8Array> => ({ [Symbol.asyncIterator]: () => chunks })
    const begun = beginSnapshot(this.part.requireIntact(), context)
    return isThenable(begun) ? begun.then(stream) : stream(begun)
  }

  /** Restores a snapshot of the lone state machine. @throws RaftError RAFT_VERSION; any error from the part */
  async restoreAlone(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    for (const other of this.#others) if (!other.isNew) throw other.missingError()
    await this.part.restore(chunks, meta)
    this.part.restored(this.part.version)
  }
}

function isEnvelope(command: unknown): command is Envelope {
  return typeof (command as Partial<Envelope> | null | undefined)?.$part === 'string'
}
