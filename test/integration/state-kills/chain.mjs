// The test's state machine, and a model that predicts it. Each command extends a hash chain and returns its position,
// so a lost, repeated or reordered command changes the state permanently.
import { createHash } from 'node:crypto'

/**
 * The parts of the combined state machine. The in-memory part is between the two on-disk parts, so that in a snapshot
 * each kind follows the other.
 */
export const PARTS = ['first', 'memory', 'second']
export const DISK_PARTS = ['first', 'second']
/** Number of recent hashes that a state keeps: enough that its snapshot needs more than one message. */
const SLOTS = 128

/** @typedef {{ get(key: string): Buffer | undefined, put(key: string, value: Buffer): void }} Store */

/**
 * Appends a command to the hash chain, and returns its position, starting at 1.
 * @param {Store} store
 * @param {string} command
 */
export function extend(store, command) {
  const length = lengthOf(store)
  const previous = store.get(`hash-${length % SLOTS}`) ?? ''
  store.put(`hash-${(length + 1) % SLOTS}`, createHash('sha256').update(previous).update(command).digest())
  store.put('length', Buffer.from(String(length + 1)))
  return length + 1
}

/**
 * Returns the chain's length, and a hash of every value in the store.
 * @param {Store} store
 */
export function summarize(store) {
  const hash = createHash('sha256')
  for (let slot = 0; slot < SLOTS; slot++) hash.update(store.get(`hash-${slot}`) ?? '-')
  return { length: lengthOf(store), hash: hash.digest('hex') }
}

export class MemoryStore {
  #values = new Map()

  /** @param {string} key */
  get(key) {
    return this.#values.get(key)
  }

  /**
   * @param {string} key
   * @param {Buffer} value
   */
  put(key, value) {
    this.#values.set(key, value)
  }

  async *snapshot() {
    yield Buffer.from(JSON.stringify([...this.#values].map(([key, value]) => [key, value.toString('hex')])))
  }

  /** @param {AsyncIterable<Uint8Array>} chunks */
  async restore(chunks) {
    let text = ''
    for await (const chunk of chunks) text += Buffer.from(chunk).toString()
    this.#values = new Map(JSON.parse(text).map(([key, value]) => [key, Buffer.from(value, 'hex')]))
  }
}

/** The expected state of one part of the combined state machine, derived from the answers that the clients received. */
export class ExpectedChain {
  /** The highest chain position that any client received as an answer. */
  highest = 0
  #name
  #store = new MemoryStore()
  /** Answered commands that the model hasn't applied yet, by position. */
  #commands = new Map()

  /** @param {string} name */
  constructor(name) {
    this.#name = name
  }

  /**
   * Records a command's answer.
   * @param {string} command
   * @param {number} position - the command's result: its position in the hash chain
   * @throws if the position is invalid, or belongs to another command
   */
  record(command, position) {
    if (!Number.isInteger(position) || position <= lengthOf(this.#store) || this.#commands.has(position)) {
      throw new Error(`${command} was answered with ${position}, which is no free position in '${this.#name}'`)
    }
    this.#commands.set(position, command)
    this.highest = Math.max(this.highest, position)
  }

  /**
   * Returns the hash of the state after `length` commands. `length` must not decrease from call to call.
   * @param {number} length
   * @throws if a position up to `length` was never returned to any client
   */
  hashAt(length) {
    for (let position = lengthOf(this.#store) + 1; position <= length; position++) {
      const command = this.#commands.get(position)
      if (command === undefined) {
        throw new Error(`no client was given position ${position} of '${this.#name}': a command was applied twice`)
      }
      this.#commands.delete(position)
      extend(this.#store, command)
    }
    return summarize(this.#store).hash
  }
}

/** @param {Store} store */
function lengthOf(store) {
  return Number(store.get('length')?.toString() ?? 0)
}
