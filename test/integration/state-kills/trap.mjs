// Makes a node's process send SIGKILL to itself at one of the points of kill-points.mjs. It wraps the states on disk and
// the snapshot store, so the library runs unchanged. It also fails a commit that resolves without a synced write.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { SimulationRandom } from '../../../dist/testing/base/prng.js'
import { watchLevelWrites } from './level-writes.mjs'

/**
 * The first bytes of a checkpoint (a snapshot that omits the states on disk), which distinguish it from a full
 * snapshot.
 */
const CHECKPOINT_MAGIC = Buffer.from('HRSTSESS\x02')
/**
 * Delay added to state commits when testing checkpoints. A checkpoint that wrongly doesn't wait for the commits then
 * finishes before them.
 */
const SLOW_WRITE_MS = 80
/** Maximum delay from the start of a commit to the kill. It is halved whenever the commit finishes first. */
const WITHIN_COMMIT_MS = 8
/** A restore receives its data in pieces of this size, and the process may be killed after any piece. */
const PIECE_BYTES = 1024

export class Trap {
  #point = null
  #random = new SimulationRandom(0n)
  #withinMs = WITHIN_COMMIT_MS
  /** For each state on disk: whether it was changed or restored since its last commit, and any commit in progress. */
  #states = []
  #writesIn = watchLevelWrites(() => (this.#point?.endsWith('-checkpoint') ? SLOW_WRITE_MS : 0))

  /** @param {{ point: string, seed: number, misses: number }} trap - `misses` counts earlier attempts at this kill */
  arm({ point, seed, misses }) {
    this.#point = point
    this.#random = new SimulationRandom(BigInt(seed))
    this.#withinMs = WITHIN_COMMIT_MS / 4 ** misses
  }

  /** @param {import('helios-raft').StateMachine} machine - has a `disk` */
  aroundState(machine) {
    const state = { folder: '', isChanged: false, isRestored: false, committing: null }
    this.#states.push(state)
    return {
      ...machine,
      apply: (command, context) => {
        state.isChanged = true
        return machine.apply(command, context)
      },
      restore: async (chunks) => {
        this.#reach('before-restore')
        await machine.restore(this.#point === 'within-restore' ? this.#dyingWithin(chunks) : chunks)
        Object.assign(state, { isChanged: true, isRestored: true })
      },
      disk: {
        ...machine.disk,
        open: (context) => {
          state.folder = context.folder
          return machine.disk.open(context)
        },
        commit: (commit) => this.#commit(state, () => machine.disk.commit(commit)),
      },
    }
  }

  /** @param {import('helios-raft').SnapshotStore} store */
  aroundSnapshots(store) {
    return {
      create: async (meta, source) => this.#aroundSink(await store.create(meta, source), source),
      latest: () => store.latest(),
      close: () => store.close(),
    }
  }

  /** Wraps a state's commit. Calls `begin` synchronously, because later changes belong to the next commit. */
  async #commit(state, begin) {
    const kind = state.isRestored ? 'restore-commit' : 'commit'
    const other = this.#states.find((each) => each !== state)
    this.#reach(state.isRestored ? 'after-restore' : 'before-commit')
    state.isChanged = false
    if (this.#point === `between-${kind}s` && this.#isHeldBack(other)) {
      // Wait one event loop turn, by which time the other state's commit has begun.
      await nextTurn()
      await other.committing
      die()
    }
    state.committing = this.#synced(state.folder, begin)
    if (this.#point === `within-${kind}`) await this.#dieWithin(state.committing)
    await state.committing
    Object.assign(state, { isRestored: false, committing: null })
    if (kind === 'commit' || !other.isRestored) this.#reach(`after-${kind}`)
  }

  /** Whether to hold back this state's commit, so that the kill comes after only `other` has committed. */
  #isHeldBack(other) {
    return other.committing !== null || (other.isChanged && this.#random.chance(0.5))
  }

  async #synced(folder, begin) {
    const before = this.#writesIn(folder)
    await begin()
    const { synced, unsynced } = this.#writesIn(folder)
    if (unsynced > 0 || synced === before.synced) {
      throw new Error('a power cut could undo this commit: a sync is missing')
    }
  }

  async #dieWithin(committing) {
    let hasEnded = false
    const onEnd = () => (hasEnded = true)
    committing.then(onEnd, onEnd)
    // Poll the clock, because timers are too coarse for a commit that takes a millisecond.
    const dueAt = performance.now() + this.#random.between(0, this.#withinMs)
    while (!hasEnded && performance.now() < dueAt) await nextTurn()
    if (!hasEnded) die()
    this.#withinMs /= 2
  }

  /**
   * Kills the process during this state's restore. The first state to be restored is skipped at random, so that the
   * kill can also hit the second.
   */
  async *#dyingWithin(chunks) {
    if (!this.#states.some(({ isRestored }) => isRestored) && this.#random.chance(0.5)) return yield* chunks
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
        yield chunk.subarray(at, at + PIECE_BYTES)
        if (this.#random.chance(0.2)) die()
      }
    }
    die()
  }

  /**
   * Wraps a snapshot sink with the kill points for writing a snapshot.
   * @param source - undefined if this node takes the snapshot itself, instead of receiving it
   */
  #aroundSink(sink, source) {
    let isCheckpoint
    return {
      get writtenBytes() {
        return sink.writtenBytes
      },
      write: async (chunk) => {
        isCheckpoint ??= source === undefined && CHECKPOINT_MAGIC.equals(chunk.subarray(0, CHECKPOINT_MAGIC.length))
        await sink.write(chunk)
        if (isCheckpoint || !this.#random.chance(0.5)) return
        this.#reach(source === undefined ? 'writing-snapshot' : 'receiving-snapshot')
      },
      commit: async () => {
        if (isCheckpoint) this.#reach('before-checkpoint')
        else this.#reach(source === undefined ? 'writing-snapshot' : 'receiving-snapshot')
        const stored = await sink.commit()
        if (isCheckpoint) this.#reach('after-checkpoint')
        return stored
      },
      abort: () => sink.abort(),
    }
  }

  #reach(point) {
    if (point === this.#point) die()
  }
}

function die() {
  process.kill(process.pid, 'SIGKILL')
}
