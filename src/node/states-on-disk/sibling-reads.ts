// What the other parts of a combined state machine (siblings) read from a state on disk while they apply their commands.
//
// After a restart, a sibling may replay commands while the state on disk is already at a later index. It must see the
// values that it saw the first time. So each read is recorded, and stored with the state's next commit: the same commit
// that can put the state ahead of that command.
import { msgpackCodec } from '../../codec/msgpack.js'
import type { LogIndex } from '../../core/types.js'

/**
 * A command's log index, its position among the siblings' commands in that entry, the key, and its value or null. A
 * key of null means that the state was empty up to that command.
 */
type Read = readonly [index: LogIndex, position: number, key: string | null, value: Uint8Array | null]

/** What one commit has stored, for the commands `after + 1..index`. */
interface Commit {
  readonly after: LogIndex
  readonly index: LogIndex
  readonly reads?: Uint8Array | undefined
}

/** What a recorded read is assumed to cost besides its key and value, in bytes. */
const READ_BYTES = 128
const EMPTY_ID = 'empty'

export class SiblingReads {
  /** Total size of the reads recorded since startup, in bytes. */
  sizeBytes = 0
  #index: LogIndex = 0
  #position = 0
  #isApplying = false
  /** Whether the sibling's `apply` has returned a promise, so that any code may be the reader. */
  #isSuspended = false
  /** Whether a command was suspended that no commit covers yet. */
  #wasSuspended = false
  /** The reads that no commit has stored yet, oldest first. */
  readonly #pending = new Map<string, Read>()
  /** The reads that were found at startup. */
  readonly #stored: Map<string, Read>
  /** The commits, found at startup, that are known to hold every read of their commands. */
  #complete: readonly Commit[]

  /** @param commits - the state's commits, each with what `take` returned for it */
  constructor(commits: readonly Commit[] = []) {
    this.#complete = commits.filter(({ reads }) => reads !== undefined)
    const reads = commits.flatMap(({ reads }) => (reads === undefined ? [] : (msgpackCodec.decode(reads) as Read[])))
    this.#stored = new Map(reads.map((read) => [idOf(read), read]))
  }

  /** The index of the command that a sibling is applying; null if there is none. */
  get applyingIndex(): LogIndex | null {
    return this.#isApplying ? this.#index : null
  }

  /** Called before a sibling applies a command. An entry may hold several, and the state may change between them. */
  begin(index: LogIndex): void {
    this.#position = index === this.#index ? this.#position + 1 : 0
    this.#index = index
    this.#isApplying = true
  }

  suspend(): void {
    this.#isSuspended = true
    this.#wasSuspended = true
  }

  end(): void {
    this.#isApplying = false
    this.#isSuspended = false
  }

  /** Whether a read that `recall` doesn't find is the application's: the suspended command would have recorded it. */
  get isOutsideRead(): boolean {
    return this.#isSuspended && this.#complete.some(({ after, index }) => after < this.#index && this.#index <= index)
  }

  /** Records what the sibling's command has read. */
  record(key: string, value: Uint8Array | undefined): void {
    const read: Read = [this.#index, this.#position, key, value ?? null]
    this.#pending.set(idOf(read), read)
    this.sizeBytes += READ_BYTES + key.length + (value?.length ?? 0)
  }

  /** Records that the state has been empty for this command and all earlier ones. */
  recordEmpty(): void {
    this.#pending.set(EMPTY_ID, [this.#index, this.#position, null, null])
  }

  /** Returns what the sibling's command read before the restart; null if that wasn't recorded. */
  recall(key: string): { readonly value: Uint8Array | undefined } | null {
    const read = this.#stored.get(idOf([this.#index, this.#position, key, null]))
    if (read !== undefined) return { value: read[3] ?? undefined }
    const [index = 0, position = 0] = this.#stored.get(EMPTY_ID) ?? []
    const wasEmpty = this.#index < index || (this.#index === index && this.#position <= position)
    return wasEmpty ? { value: undefined } : null
  }

  /** Removes the reads up to `index`, for a commit there, and returns them encoded, if a replay could need them. */
  take(index: LogIndex): Uint8Array | undefined {
    // The replay has passed the stored reads, because the state doesn't commit before that.
    this.#stored.clear()
    this.#complete = []
    const reads = [...this.#pending.values()].filter(([readAt]) => readAt <= index)
    for (const read of reads) this.#pending.delete(idOf(read))
    // An empty list shows that the suspended commands read nothing. A stored receipt without a list leaves that open.
    const isNeeded = reads.length > 0 || this.#wasSuspended
    this.#wasSuspended = this.#isSuspended
    return isNeeded ? msgpackCodec.encode(reads) : undefined
  }
}

function idOf([index, position, key]: Read): string {
  return key === null ? EMPTY_ID : `${index} ${position} ${key}`
}
