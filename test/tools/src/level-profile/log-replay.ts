// Replays the log on the model. An upload is a list of writes that is applied at its commit. The only thing that the
// model takes from a LevelState is a choice that it leaves open: which of the expired keys a tick deletes.
import {
  type Action,
  type Batch,
  decodeCommand,
  isWriteCommand,
  sizeOfBatch,
  type WriteCommand,
} from '../../../../dist/abstract-level/write-command.js'
import type { LogIndex } from '../../../../dist/core/types.js'
import type { ApplyContext } from '../../../../dist/interfaces/state-machine.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { Trace } from '../../../../dist/testing/trace/trace.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import { type CommittedUpload, DatabaseModel } from './database-model.js'
import { brief, isSame, type Output, outcomeOf, type OwnCommand, type Pair, type Write } from './level-model.js'

export type LevelCommand = WriteCommand | OwnCommand

/** The parts of the simulated cluster that the profile's components use. */
export interface LevelWorld {
  readonly timeline: Timeline
  readonly invariants: Invariants
  readonly coverage: Coverage
  readonly trace: Trace
}

/** The clients' side of the writes in the log. */
export interface Callers {
  /** Returns the call behind a logged write. The log has only fingerprints of its conditions. */
  writeOf(logged: Write): Write
  onApplied(input: Write | OwnCommand, index: LogIndex, output: Output): void
}

/** What a command must return. */
export interface Expected {
  readonly type: Action['type'] | 'command'
  /** For a write or a commit, the positions of the batches that conflict. Undefined if any result will do. */
  readonly result: unknown
}

interface OpenUpload {
  readonly database: string
  readonly parts: Batch[]
  /** The log time of its last part. */
  at: number
}

export class LogReplay {
  /** The index of the last command that any node has applied. */
  lastIndex: LogIndex = 0
  /** The log time of that command. */
  now = 0
  readonly databases: Map<string, DatabaseModel> = new Map()
  readonly uploads: Map<LogIndex, OpenUpload> = new Map()
  readonly #world: LevelWorld
  readonly #callers: Callers
  readonly #uploadIdleMs: number
  readonly #expected = new Map<LogIndex, Expected>()
  /** By the index of a tick: what it deleted on the first node that applied it. */
  readonly #deletedByTicks = new Map<LogIndex, unknown>()

  constructor(world: LevelWorld, callers: Callers, uploadIdleMs: number) {
    this.#world = world
    this.#callers = callers
    this.#uploadIdleMs = uploadIdleMs
  }

  /** The index of the last change of any database. */
  get lastChangeIndex(): LogIndex {
    return Math.max(0, ...[...this.databases.values()].map(({ changes }) => changes.at(-1)?.index ?? 0))
  }

  database(name: string): DatabaseModel {
    const model = this.databases.get(name) ?? new DatabaseModel()
    this.databases.set(name, model)
    return model
  }

  /** Called whenever a node is about to apply a command. */
  expectedOf(command: LevelCommand, entry: ApplyContext): Expected {
    const { index } = entry
    const known = this.#expected.get(index)
    if (known !== undefined) return known
    if (index < this.lastIndex) {
      this.#world.invariants.fail(
        'applied-in-order',
        `one node applied the command at ${index}, and another skipped it`,
      )
    }
    this.lastIndex = index
    this.now = entry.timestamp
    for (const model of this.databases.values()) model.expire(entry)
    const expected = isWriteCommand(command)
      ? this.#replayAction(command, entry)
      : ({ type: 'command', result: this.#apply(command, entry) } as const)
    this.#expected.set(index, expected)
    return expected
  }

  /** Called whenever a node has applied a tick, with the writes that it then offers to feeds. */
  onTick(entry: ApplyContext, stored: Batch['writes']): void {
    const { invariants, coverage } = this.#world
    const first = this.#deletedByTicks.get(entry.index)
    if (first !== undefined) {
      if (!isSame(first, stored)) invariants.fail('same-results', `the tick at ${entry.index} differs between nodes`)
      return
    }
    this.#deletedByTicks.set(entry.index, stored)
    for (const [storedKey, value] of stored) {
      const [database, key] = splitKey(storedKey)
      const model = this.database(database)
      if (value !== null || !model.expired.has(key)) {
        invariants.fail('expires-on-time', `the tick at ${entry.index} changed ${brief(key)}, which has not expired`)
      }
      model.write(entry, [[key, null]])
      coverage.count('level.expiry.deleted')
    }
  }

  #replayAction(command: WriteCommand, entry: ApplyContext): Expected {
    const { action, batches } = decodeCommand(command)
    const { type } = action
    switch (type) {
      case 'write':
        if (batches.length > 1) this.#world.coverage.count('level.sharedEntry')
        return { type, result: batches.flatMap((batch, at) => (this.#applyWrite([batch], entry) ? [] : at)) }
      case 'stage':
        return { type, result: this.#stage(action, batches[0] as Batch, entry) }
      case 'commit':
        return { type, result: this.#commit(action, entry) }
      case 'abort':
        this.#abort('aborted', (_, id) => id === action.id)
        break
      case 'retain':
        this.#retain(action)
        break
      case 'backfill':
        this.database(splitKey(action.database)[0]).backfill(
          entry.index,
          action.positions.map(({ index }) => index),
        )
        this.#world.coverage.count('level.feed.backfill')
        break
      case 'mark':
      case 'expire':
        throw new Error(`entry ${entry.index} has the action '${type}', but no command of this profile uses ttlMs`)
      case 'tick':
        this.#abort('abandoned', ({ at }) => at + this.#uploadIdleMs <= entry.timestamp)
    }
    return { type, result: undefined }
  }

  #stage({ id, offset }: { id: number; offset: number }, part: Batch, entry: ApplyContext): number | null {
    if (id === 0) this.uploads.set(entry.index, { database: databaseOf(part), parts: [], at: 0 })
    const upload = this.uploads.get(id || entry.index)
    if (upload?.parts.length !== offset) return null
    upload.parts.push(part)
    upload.at = entry.timestamp
    return id || entry.index
  }

  #commit({ id, offset }: { id: number; offset: number }, entry: ApplyContext): readonly number[] | null {
    const parts = this.uploads.get(id)?.parts
    if (parts?.length !== offset) return null
    this.uploads.delete(id)
    const sizeBytes = parts.reduce((sum, part) => sum + sizeOfBatch(part), 0)
    const holds = this.#applyWrite(parts, entry, { id, partCount: offset, sizeBytes })
    this.#world.coverage.count(holds ? 'level.upload.committed' : 'level.upload.conflict')
    return holds ? [] : [0]
  }

  #retain({ database: prefix, sizeBytes, replaces }: Extract<Action, { type: 'retain' }>): void {
    const [database] = splitKey(prefix)
    const model = this.database(database)
    if (model.history !== null && !replaces) return
    // The history would lack the earlier parts.
    if (model.history === null) this.#abort('beforeHistory', (upload) => upload.database === database)
    const { after = this.lastChangeIndex, leastBytes = sizeBytes } = model.history ?? {}
    model.history = { after, currentBytes: sizeBytes, leastBytes: Math.min(leastBytes, sizeBytes) }
  }

  #abort(reason: string, isAborted: (upload: OpenUpload, id: LogIndex) => boolean): void {
    for (const [id, upload] of this.uploads) {
      if (!isAborted(upload, id)) continue
      this.uploads.delete(id)
      this.#world.coverage.count(`level.upload.${reason}`)
    }
  }

  #applyWrite(parts: readonly Batch[], entry: ApplyContext, upload: CommittedUpload | null = null): boolean {
    // The first fragment of a value is enough to identify its call.
    const writes = parts
      .flatMap((part) => part.writes)
      .filter(([, , details]) => (details?.offset ?? 0) === 0)
      .map(([key, value]): Pair => [splitKey(key)[1], value?.toString() ?? null])
    const logged: Write = { type: 'write', database: databaseOf(parts[0] as Batch), conditions: [], writes }
    return this.#apply(this.#callers.writeOf(logged), entry, upload) === true
  }

  #apply(input: Write | OwnCommand, entry: ApplyContext, upload: CommittedUpload | null = null): Output {
    const model = this.database(input.database)
    const { output, writes } = outcomeOf(model.contents, input)
    model.write(entry, writes, upload)
    this.#callers.onApplied(input, entry.index, output)
    return output
  }
}

/** Splits a stored key into the name of its database and the application's key. */
function splitKey(stored: string): readonly [database: string, key: string] {
  const [database = '', key = ''] = Buffer.from(stored, 'latin1').toString().split('\0')
  return [database, key]
}

function databaseOf({ writes }: Batch): string {
  return splitKey(writes[0]?.[0] ?? '')[0]
}
