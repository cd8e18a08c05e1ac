// Lets a combined state machine take over from a state machine that ran alone, which becomes its adopted part.
//
// The cluster's state machine version decides the formats, because it changes at the same index on every node, and only
// once every member supports the new one. Up to the version at which the part was adopted, it means what it always did,
// and the commands, snapshots and digests are exactly those of the lone state machine. Above that, commands activate the
// parts' versions, as they do without adoption. So `maxVersion` may hold the cluster at any number.
//
// The adopted part's commands need no envelope, because one that was encoded before the version rose may enter the log
// afterwards.
import { RaftError } from '../base/errors.js'
import type { ApplyContext, SnapshotContext, SnapshotMeta } from '../interfaces/state-machine.js'
import { isThenable } from '../base/promises.js'
import { refuse, show } from '../base/option-checks.js'
import { markStream } from '../node/application/live-streams.js'
import type { PartCommand } from './part-types.js'
import type { Part } from './part.js'
import { beginSnapshot, type PartSnapshot } from './take-snapshot.js'

/** The form in the log of a command that is for another part than the adopted one, or activates versions. */
interface Envelope extends Omit<PartCommand, 'part'> {
  readonly $part: string
}

export class Adoption {
  readonly part: Part
  /** The last version that means the lone state machine. */
  readonly version: number
  readonly #others: readonly Part[]

  /** @param version - the option `adoptedVersion`. @throws RaftError RAFT_INVALID_OPTION */
  constructor(part: Part, parts: readonly Part[], version: number | undefined) {
    const { name, newestVersion } = part
    // The part's own version is no default, because raising it would then change the meaning of the log.
    this.version = version ?? 1
    const isValid = Number.isInteger(this.version) && this.version >= 1 && this.version <= newestVersion
    if (!isValid || (version === undefined && newestVersion > 1)) {
      refuse(
        `adoptedVersion is ${show(version)}, and the part '${name}' has version ${newestVersion}: ` +
          'give the version that it had in your first release with adopt, and never change that number',
      )
    }
    this.part = part
    this.#others = parts.filter((each) => each !== part)
    part.restored(part.versionInForce)
  }

  /** Returns the adopted part's version under a combined version, unless a command activates a newer one. */
  ownVersionIn(version: number): number {
    return version <= this.version ? version : Math.max(this.version, this.part.version)
  }

  /**
   * Gives the adopted part its version under the combined version in `context`.
   * @returns whether some members may still run the lone state machine
   * @throws RaftError RAFT_INVALID_OPTION
   */
  follow(context: { readonly version?: number | undefined } | undefined): boolean {
    // No default, because a guess would select the wrong format.
    const version = context?.version ?? refuse('a wrapper around `combine` with `adopt` must pass every context on')
    this.part.follow(this.ownVersionIn(version))
    return version <= this.version
  }

  /** Migrates the adopted part where the lone state machine does: at the entry that activates `version`. */
  migrate(version: number): boolean {
    this.follow({ version })
    return this.part.migrate()
  }

  /** Returns the form of a command in the log. @throws RaftError RAFT_VERSION */
  encode({ part, ...rest }: PartCommand, version: number): unknown {
    const isAlone = version <= this.version
    if (part === this.part.name && !isEnvelope(rest.command) && (isAlone || rest.versions === undefined)) {
      return rest.command
    }
    if (!isAlone) return { $part: part, ...rest } satisfies Envelope
    const text = `a command with the field $part can't be proposed until every member runs this program and the version has risen`
    throw new RaftError('RAFT_VERSION', `${text}: rename the field, or try again then`, { retryable: true })
  }

  /** Returns the part and the command of a log entry. @throws RaftError RAFT_VERSION, RAFT_INVALID_OPTION */
  decode(stored: unknown, context: ApplyContext): PartCommand {
    const { name } = this.part
    const isAlone = this.follow(context)
    if (!isEnvelope(stored)) return { part: name, command: stored }
    if (!isAlone) return { part: stored.$part, command: stored.command, versions: stored.versions }
    if (typeof stored.versions?.[name] !== 'number') return { part: name, command: stored }
    throw new RaftError(
      'RAFT_VERSION',
      `entry ${context.index} was written by combine with an adoptedVersion below ${this.version}: ` +
        'start this node with the number of your first release with adopt; its data is intact',
    )
  }

  /** Takes a snapshot in the format of the lone state machine. */
  snapshotAlone(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    const stream = ({ chunks, isLive }: PartSnapshot): AsyncIterable<Uint8Array> =>
      markStream({ [Symbol.asyncIterator]: () => chunks }, isLive)
    const begun = beginSnapshot(this.part.requireIntact(), context)
    return isThenable(begun) ? begun.then(stream) : stream(begun)
  }

  /** Restores a snapshot of the lone state machine. @throws RaftError RAFT_VERSION; any error from the part */
  async restoreAlone(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    for (const other of this.#others) if (!other.isNew) throw other.missingError()
    await this.part.restore(chunks, meta)
    this.part.restored(meta.configuration.stateVersion ?? 1)
  }
}

function isEnvelope(command: unknown): command is Envelope {
  return typeof (command as Partial<Envelope> | null | undefined)?.$part === 'string'
}
