// Conformance cases for the `snapshot` and `restore` methods of StateMachine. A snapshot captures the state at the time
// of the call, regardless of what a node applies while its chunks are pulled. A restore replaces either the whole state
// or nothing.
import { isRaftError } from '../../base/errors.js'
import type { Position } from './state-machine-history.js'
import { type Replica, concat, expectChunk, streamOf } from './state-machine-replica.js'
import { type Fixture, rule, type StateMachineCase } from './state-machine-rule.js'

const AS_OF_THE_CALL =
  'snapshot streams the state as of the call; with `concurrentSnapshots` or a `disk`, apply continues while the chunks are pulled'
const WHOLE = 'restore replaces the whole state'
const ALL_OR_NOTHING = 'when restore rejects, the old state is intact'

const LAGGING = { isLagging: true } as const

const snapshots: readonly StateMachineCase[] = [
  rule({
    name: 'taking snapshots changes nothing',
    contract: 'snapshot reads the state, and only that',
    input: (fixture) => fixture.log(),
    body: async (fixture, log) => {
      const replica = await fixture.create()
      const twin = await fixture.create()
      for (const [at, command] of log.entries()) {
        await replica.snapshot()
        const results = [await replica.apply(command), await twin.apply(command)] as const
        fixture.expectEqual(`the result of command ${at + 1} after a snapshot`, ...results)
      }
      await fixture.expectSame('after a snapshot before each command', replica, { replica: twin })
    },
  }),
  rule({
    name: 'a snapshot holds the state at the time of the call, even if commands are applied while it streams',
    contract: `${AS_OF_THE_CALL}. The first chunk is pulled in the same turn in which the iterable is obtained`,
    input: (fixture) => fixture.fc.record({ before: fixture.longLog(), during: fixture.log() }),
    body: async (fixture, { before, during }) => {
      const replica = await fixture.applied(before)
      const { position } = replica
      const chunks = await snapshotWhileApplying(replica, during)
      const restored = await fixture.create(LAGGING)
      await restored.restore(streamOf(chunks), position)
      const straight = await fixture.applied(before)
      const what = 'what was restored from a snapshot during which commands were applied'
      await fixture.expectSame(what, restored, { replica: straight, next: during })
      await fixture.expectSame('the state machine itself after that snapshot', replica, { replica: straight })
    },
  }),
  rule({
    name: 'a snapshot chunk is a Uint8Array that is not modified after it is yielded',
    contract: 'the chunks of a snapshot may still be written to a store or sent to peers after the next one is pulled',
    input: (fixture) => fixture.fc.record({ before: fixture.log(), during: fixture.log(6) }),
    body: async (fixture, { before, during }) => {
      const given: { readonly chunk: Uint8Array; readonly copy: Uint8Array }[] = []
      const replica = await fixture.applied(before)
      await snapshotWhileApplying(replica, during, {
        onChunk: (chunk) => given.push({ chunk, copy: new Uint8Array(chunk) }),
      })
      given.forEach(({ chunk, copy }, at) => {
        fixture.expectEqual(`chunk ${at + 1}, looked at when the snapshot was over,`, new Uint8Array(chunk), copy)
      })
    },
  }),
  rule({
    name: 'an aborted snapshot leaves the state unchanged',
    contract: 'a snapshot may be abandoned at any chunk: its signal is aborted and `return` of its iterator is called',
    input: (fixture) => fixture.fc.record({ log: fixture.log(), pulls: fixture.fc.nat(3), next: fixture.log(4) }),
    body: async (fixture, { log, pulls, next }) => {
      const replica = await fixture.applied(log)
      const controller = new AbortController()
      const { iterator, first } = await replica.beginSnapshot(controller.signal)
      let pulled = await first
      for (let count = 0; count < pulls && pulled.done !== true; count++) pulled = await iterator.next()
      controller.abort()
      await iterator.return?.()
      // Apply more commands before inspecting the state. Inspecting may take a new snapshot, which could clean up after
      // the aborted snapshot and hide a bug.
      const twin = await fixture.applied(log)
      const results = [await replica.applyAll(next), await twin.applyAll(next)] as const
      fixture.expectEqual('after a snapshot was abandoned: the list of results of what followed', ...results)
      await fixture.expectSame('after a snapshot was abandoned', replica, { replica: twin })
    },
  }),
]

const restores: readonly StateMachineCase[] = [
  rule({
    name: 'restoring a snapshot of any moment gives the state of that moment, and behaves the same afterwards',
    contract: WHOLE,
    input: (fixture) => fixture.fc.record({ before: fixture.longLog(), after: fixture.longLog() }),
    // The new rules then meet a large state in the old form.
    upgradeAfter: ({ before }) => before.length,
    body: async (fixture, { before, after }) => {
      const restored = await restoredFrom(fixture, before)
      const straight = await fixture.applied(before)
      await fixture.expectSame('the restored state machine', restored, { replica: straight, next: after })
    },
  }),
  rule({
    name: 'restore accepts chunks of any size',
    contract:
      'the chunks of a restore are split differently by stores and transports: only the concatenated bytes are the same',
    input: (fixture) => {
      const sizes = fixture.fc.array(fixture.fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 5 })
      return fixture.fc.record({ log: fixture.log(), sizes })
    },
    body: async (fixture, { log, sizes }) => {
      const straight = await fixture.applied(log)
      const restored = await fixture.create(LAGGING)
      await restored.restore(streamOf(cut(concat(await straight.snapshot()), sizes)), straight.position)
      await fixture.expectSame(`what was restored from chunks of ${sizes.join(', ')} bytes`, restored, {
        replica: straight,
      })
    },
  }),
  rule({
    name: 'restore replaces the existing state',
    contract: WHOLE,
    input: (fixture) => fixture.fc.record({ old: fixture.longLog(), log: fixture.longLog(), next: fixture.log() }),
    body: async (fixture, { old, log, next }) => {
      const restored = await restoredFrom(fixture, log, await fixture.applied(old, LAGGING))
      const straight = await fixture.applied(log)
      await fixture.expectSame('what was restored over another state', restored, { replica: straight, next })
    },
  }),
  brokenRestoreCase('a restore whose stream fails midway rejects and leaves the state unchanged', 'the stream broke'),
  brokenRestoreCase('a restore that rejects a truncated stream leaves the state unchanged', null),
  rule({
    name: 'the snapshot of a new state machine can be restored',
    contract: WHOLE,
    input: (fixture) => fixture.fc.record({ old: fixture.log(), next: fixture.log(4) }),
    body: async (fixture, { old, next }) => {
      const restored = await restoredFrom(fixture, [], await fixture.applied(old, LAGGING))
      await fixture.expectSame('what was restored from an empty state', restored, {
        replica: await fixture.create(),
        next,
      })
    },
  }),
]

/**
 * All snapshot cases. The basic ones come first, because a state machine that fails them often fails the others too.
 */
export const SNAPSHOT_CASES: readonly StateMachineCase[] = [...restores, ...snapshots]

/** @param failure - the message with which the stream fails after a `share` of the snapshot, in percent; null if it ends */
function brokenRestoreCase(name: string, failure: string | null): StateMachineCase {
  return rule({
    name,
    contract: ALL_OR_NOTHING,
    input: (fixture) =>
      fixture.fc.record({ old: fixture.log(), log: fixture.log(), share: fixture.fc.nat(100), next: fixture.log(4) }),
    body: async (fixture, { old, log, share, next }) => {
      const replica = await fixture.applied(old, LAGGING)
      const { chunks, position } = await fixture.snapshotOf(log)
      const stream = new BrokenStream(part(concat(chunks), share), failure === null ? null : new Error(failure))
      const outcome = await outcomeOfRestore(replica, stream, position)
      if (outcome === 'rejected') {
        await fixture.expectSame('after a restore that rejected', replica, {
          replica: await fixture.applied(old, LAGGING),
          next,
        })
      }
      // `restore` may accept a truncated snapshot, which the stores detect.
      else if (outcome === 'resolved' && stream.hasThrown) {
        throw new Error('restore resolved although its chunks failed')
      }
    },
  })
}

/** Restores a snapshot of the state after `log`, on a new state machine or on `target`. */
async function restoredFrom(fixture: Fixture, log: readonly unknown[], target?: Replica): Promise<Replica> {
  const { chunks, position } = await fixture.snapshotOf(log)
  const restored = target ?? (await fixture.create(LAGGING))
  await restored.restore(streamOf(chunks), position)
  return restored
}

/**
 * Takes a snapshot while applying commands. One command is applied while each chunk is pending, one after each chunk
 * arrives, and the rest after the last chunk. As on a node, none is applied while the stream may read the live state.
 */
export async function snapshotWhileApplying(
  replica: Replica,
  commands: readonly unknown[],
  {
    onChunk,
    commitsEach = false,
  }: { readonly onChunk?: (chunk: Uint8Array) => void; readonly commitsEach?: boolean } = {},
): Promise<Uint8Array[]> {
  const rest = [...commands]
  const { iterator, first, isLive } = await replica.beginSnapshot()
  const applyNext = async (): Promise<void> => {
    if (isLive()) return
    if (rest.length > 0) await replica.apply(rest.shift())
    if (commitsEach) await replica.commit()
  }
  const chunks: Uint8Array[] = []
  for (let pull = first; ; pull = iterator.next()) {
    // Avoid an unhandled rejection: the pending chunk is awaited only after the next command is applied.
    Promise.resolve(pull).catch(() => {})
    await applyNext()
    const pulled = await pull
    if (pulled.done === true) break
    expectChunk(pulled.value)
    onChunk?.(pulled.value)
    chunks.push(new Uint8Array(pulled.value))
    await applyNext()
  }
  await replica.applyAll(rest)
  return chunks
}

/** A stream that yields bytes in small chunks, and then throws or ends. */
export class BrokenStream {
  hasThrown = false
  readonly #bytes: Uint8Array
  readonly #error: Error | null

  constructor(bytes: Uint8Array, error: Error | null) {
    this.#bytes = bytes
    this.#error = error
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    yield* streamOf(cut(this.#bytes, [3]))
    if (this.#error === null) return
    this.hasThrown = true
    throw this.#error
  }
}

function part(bytes: Uint8Array, share: number): Uint8Array {
  return bytes.slice(0, Math.floor((bytes.length * share) / 100))
}

/** Splits the bytes into chunks, cycling through `sizes`. */
function cut(bytes: Uint8Array, sizes: readonly number[]): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (let offset = 0; offset < bytes.length;) {
    const size = sizes[chunks.length % sizes.length] ?? 1
    chunks.push(bytes.slice(offset, offset + size))
    offset += size
  }
  return chunks
}

/**
 * Restores a broken stream. The outcome is `incomplete` if `restore` resolved before it reached the break; no node
 * continues after that. The on-disk states are committed first, because a node closes them after a failed restore.
 */
async function outcomeOfRestore(
  replica: Replica,
  stream: BrokenStream,
  position: Position,
): Promise<'resolved' | 'rejected' | 'incomplete'> {
  await replica.commit()
  try {
    await replica.restoreUncommitted(stream.chunks(), position)
    return 'resolved'
  } catch (error) {
    await replica.reopen()
    return isRaftError(error, 'RAFT_STATE_MACHINE') ? 'incomplete' : 'rejected'
  }
}
