// Which processes of the application are alive. Each says so periodically. The leader detects silence, on its own clock
// (see the README); only the order of the entries counts here.
import type { StateEmitter } from './events.js'
import { Fingerprint } from './fingerprint.js'
import type { Incarnation } from './part.js'

export type ProcessCommand =
  /** Begins a life. `after` is the life that the process believes to be the last of this id: a hello that comes late begins nothing. */
  | {
      readonly type: 'hello'
      readonly id: string
      readonly after: Incarnation
      readonly aliveMs: number
      /** From its node's status: distinguishes a cluster from another one that started from the same backup. */
      readonly foundingId: string
    }
  /** `knows` is the newest version that the process can apply, while the cluster waits for that. It changes no state. */
  | { readonly type: 'beat'; readonly process: Incarnation; readonly knows?: number | undefined }
  /** It closed the cluster. */
  | { readonly type: 'bye'; readonly process: Incarnation }
  /** It was silent after this beat. If another one came first, this does nothing. */
  | { readonly type: 'silent'; readonly process: Incarnation; readonly beats: number }

export type ProcessAnswer =
  | { readonly type: 'alive'; readonly process: Incarnation }
  | { readonly type: 'ended' }
  /** Another life of the id is the last one; 0 for none. */
  | { readonly type: 'other'; readonly process: Incarnation }
  | { readonly type: 'full' }

export interface ProcessRecord {
  readonly id: string
  readonly process: Incarnation
  /** How long it may be silent, ms. */
  readonly aliveMs: number
  /** Its signs of life so far. */
  readonly beats: number
}

/** Maximum number of processes alive at once: far more than a cluster has members. */
const MAX_PROCESSES = 4_096

export class Processes {
  readonly #tell: StateEmitter['tell']
  readonly #byKey = new Map<Incarnation, ProcessRecord>()
  readonly #byId = new Map<string, ProcessRecord>()
  readonly #fingerprint = new Fingerprint()
  #lastKey: Incarnation = 0
  #foundingId = ''

  constructor(tell: StateEmitter['tell']) {
    this.#tell = tell
  }

  get(process: Incarnation): ProcessRecord | undefined {
    return this.#byKey.get(process)
  }

  /** The life of this id, if it is alive. */
  of(id: string): ProcessRecord | undefined {
    return this.#byId.get(id)
  }

  all(): Iterable<ProcessRecord> {
    return this.#byKey.values()
  }

  get digest(): string {
    return `${this.#lastKey}/${this.#fingerprint.text}`
  }

  /** Whether this is the first process of a cluster that was created since the last one said hello. */
  isOfNewCluster(command: ProcessCommand): boolean {
    return command.type === 'hello' && command.foundingId !== this.#foundingId
  }

  /** Calls `end` for a life that is over, when it isn't listed any more. */
  apply(command: ProcessCommand, end: (process: Incarnation) => void): ProcessAnswer {
    if (command.type === 'hello') return this.#hello(command, end)
    const held = this.#byKey.get(command.process)
    if (held === undefined) return { type: 'ended' }
    if (command.type === 'beat') {
      this.#put({ ...held, beats: held.beats + 1 })
      this.#tell('heard', held.process)
      if (command.knows !== undefined) this.#tell('knows', held.process, command.knows)
      return { type: 'alive', process: held.process }
    }
    if (command.type === 'silent' && command.beats !== held.beats) return { type: 'alive', process: held.process }
    this.#end(held, end)
    if (command.type === 'bye') this.#tell('closed', held.id)
    return { type: 'ended' }
  }

  save(): readonly object[] {
    return [{ lastKey: this.#lastKey, foundingId: this.#foundingId }, ...this.#byKey.values()]
  }

  load(record: object): void {
    if ('lastKey' in record) {
      const { lastKey, foundingId } = record as { readonly lastKey: Incarnation; readonly foundingId: string }
      this.#lastKey = lastKey
      this.#foundingId = foundingId
    } else this.#put(record as ProcessRecord)
  }

  #hello(
    { id, after, aliveMs, foundingId }: Extract<ProcessCommand, { readonly type: 'hello' }>,
    end: (process: Incarnation) => void,
  ): ProcessAnswer {
    this.#foundingId = foundingId
    const before = this.#byId.get(id)
    const last = before?.process ?? 0
    if (last !== after) return { type: 'other', process: last }
    // Only one process runs on a store: this one proves that the one before is gone.
    if (before !== undefined) this.#end(before, end)
    if (this.#byKey.size >= MAX_PROCESSES) return { type: 'full' }
    this.#lastKey += 1
    this.#put({ id, process: this.#lastKey, aliveMs, beats: 0 })
    this.#tell('heard', this.#lastKey)
    return { type: 'alive', process: this.#lastKey }
  }

  #put(record: ProcessRecord): void {
    const before = this.#byKey.get(record.process)
    if (before !== undefined) this.#fingerprint.remove(before.process, before.beats)
    this.#fingerprint.add(record.process, record.beats)
    this.#byKey.set(record.process, record)
    this.#byId.set(record.id, record)
  }

  #end({ id, process, beats }: ProcessRecord, end: (process: Incarnation) => void): void {
    this.#fingerprint.remove(process, beats)
    this.#byKey.delete(process)
    this.#byId.delete(id)
    this.#tell('ended', process)
    end(process)
  }
}
