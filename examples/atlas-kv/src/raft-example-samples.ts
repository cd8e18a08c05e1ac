// Writes the three sample keys of raft-example, once in a cluster's lifetime.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger, RaftNode } from 'helios-raft'
import { bytesOf } from './state-machine/bytes.js'
import type { KvCommand, KvResult, SetCommand } from './state-machine/command.js'
import type { KvStateMachine } from './state-machine/kv-state-machine.js'

/** Marker key, written last. If it exists, all samples were written, even if one has since expired. */
const MARKER = 'raft-example:seeded'
const BOB_TTL_MS = 5 * 60 * 1000
/** Retry delay for writing the samples. */
const RETRY_MS = 1_000

/** The sample commands, each with the line to log once it is written. */
const SAMPLES: readonly (readonly [command: SetCommand, line: string])[] = [
  [sample('user:1:name', 'Alice'), '✓ Set user:1:name = Alice'],
  [sample('user:2:name', 'Bob', BOB_TTL_MS), '✓ Set user:2:name = Bob (TTL: 5m)'],
  [sample('counter', '1'), '✓ Set counter = 1'],
]

/** Writes the sample keys through a leader, and retries until that succeeds or the node no longer leads. */
export class SampleWriter {
  readonly #node: RaftNode<KvCommand, KvResult>
  readonly #machine: KvStateMachine
  readonly #logger: Logger
  #isWriting = false
  #isStopped = false

  constructor(node: RaftNode<KvCommand, KvResult>, machine: KvStateMachine, logger: Logger) {
    this.#node = node
    this.#machine = machine
    this.#logger = logger
  }

  /**
   * Writes the sample keys. Idempotent: each key is set only if absent, and the marker comes last in the same batch.
   */
  async write(): Promise<void> {
    if (this.#isWriting) return
    this.#isWriting = true
    while (this.#node.isLeader && !this.#isStopped) {
      try {
        const seeded = await this.#node.read(() => this.#machine.state.get(MARKER) !== null)
        if (seeded.value) {
          this.#logger.info({}, 'Sample keys already exist')
        } else {
          this.#logger.info({}, 'Writing test data...')
          await this.#node.proposeMany([...SAMPLES.map(([command]) => command), sample(MARKER, '1')])
          for (const [, line] of SAMPLES) this.#logger.info({}, line)
        }
        break
      } catch (error) {
        this.#logger.debug({ error }, 'Sample keys not written yet')
        await wait(RETRY_MS)
      }
    }
    this.#isWriting = false
  }

  /** Prevents further attempts. */
  stop(): void {
    this.#isStopped = true
  }
}

function sample(key: string, value: string, ttlMs?: number): SetCommand {
  const expiry = ttlMs === undefined ? null : { inMs: ttlMs }
  return { type: 'set', key, value: bytesOf(value), condition: 'absent', expiry, returnPrevious: false }
}
