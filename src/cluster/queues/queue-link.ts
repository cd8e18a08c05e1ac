// How the queues of a process reach the cluster: not before every member can apply their commands, and again in each new life of the
// process.
import { isRaftError, RaftError } from '../../errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import type { Engine } from '../engine.js'
import { type AnswerOf, type CommandOf, QUEUES_WANTED } from '../state/cluster-state.js'
import type { ProcessKey } from '../state/part.js'
import { QUEUES_VERSION } from '../state/queues/limits.js'

/** The first pause between two looks for the version, and that after a failure, ms. */
const FIRST_LOOK_MS = 20
const RETRY_MS = 250
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

export class QueueLink {
  readonly engine: Engine
  /** The processes that said that they know queues, while those aren't in force. */
  readonly #upgraded = new Set<ProcessKey>()
  #isLooking = false

  constructor(engine: Engine) {
    this.engine = engine
    const { news } = engine.state
    news.on('knows', (process) => void this.#upgraded.add(process))
    news.on('ended', (process) => void this.#upgraded.delete(process))
    news.on('raised', () => engine.life.waits.changed(this))
  }

  get #isInForce(): boolean {
    return this.engine.state.versionInForce >= QUEUES_VERSION
  }

  /** Applied once. @throws RaftError RAFT_VERSION, and as `propose` of the engine */
  propose<Name extends 'queues' | 'writes'>(part: Name, command: CommandOf<Name>): Promise<AnswerOf<Name>> {
    if (this.#isInForce) return this.engine.propose(part, command)
    const left = this.engine.deadline({})
    return this.#untilInForce(left).then(() => this.engine.propose(part, command, left()))
  }

  /** Calls `begin` once in each life of this process, and again if it rejects, until the signal aborts or the cluster is closed. */
  async inEachLife(begin: (life: ProcessKey) => Promise<unknown>, signal?: AbortSignal): Promise<void> {
    const { life, state, logger, node } = this.engine
    let isSaid = false
    while (!life.isOver && signal?.aborted !== true) {
      try {
        await this.#untilInForce(this.engine.deadline({ signal }))
        const { process } = await life.linked({ ...FOREVER, signal })
        await begin(process)
        const isOver = (): true | undefined => state.processes.get(process) === undefined || undefined
        await life.waits.until(isOver, { what: 'the end of this life', signal })
      } catch (error) {
        if (isRaftError(error, 'RAFT_VERSION') && !isSaid) {
          logger.warn({ node: node.id, reason: error.message }, 'A worker waits until queues can be used')
          isSaid = true
        }
        await life.waits.pause(RETRY_MS, signal)
      }
    }
  }

  async #untilInForce(left: () => CallOptions): Promise<void> {
    if (this.#isInForce) return
    const { life, state } = this.engine
    if (state.wantedVersion >= QUEUES_VERSION) await life.linked(left())
    else if ((await this.engine.propose('orders', QUEUES_WANTED, left())).type === 'full') {
      const text =
        'the first use of a queue needs room for one job of once, and the cluster remembers too many: call again when one is over'
      throw new RaftError('RAFT_OVERLOADED', text)
    }
    void this.#look()
    try {
      await life.waits.until(() => this.#isInForce || undefined, { ...left(), what: 'queues', topic: this })
    } catch (error) {
      throw isRaftError(error, 'RAFT_TIMEOUT') ? this.#tooEarlyError() : error
    }
  }

  /** The state hears of a version with the next command. In a new cluster that is soon; later on, signs of life are enough. */
  async #look(): Promise<void> {
    if (this.#isLooking) return
    this.#isLooking = true
    const { life, aliveMs } = this.engine
    for (let pauseMs = FIRST_LOOK_MS; pauseMs < aliveMs / 3 && !this.#isInForce && !life.isOver; pauseMs *= 1.5) {
      await this.engine.tick().catch(() => {})
      await life.waits.pause(pauseMs)
    }
  }

  #tooEarlyError(): RaftError {
    const { node, state } = this.engine
    const reasons = node.status().configuration.members.flatMap(({ id }) => {
      const process = state.processes.of(id)?.process
      if (id === node.id || (process !== undefined && this.#upgraded.has(process))) return []
      return process === undefined
        ? `'${id}' isn't running`
        : `'${id}' runs an older release of helios-raft or has just stopped`
    })
    const text =
      reasons.length > 0
        ? `${reasons.join(', ')}: start or upgrade it, or remove it from the cluster`
        : 'one of them has the option maxVersion, or an older version of one of your states'
    return new RaftError(
      'RAFT_VERSION',
      `queues can be used once every member has said that it knows them, and ${text}`,
      { retryable: true },
    )
  }
}
