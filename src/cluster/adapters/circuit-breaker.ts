// Whether a store continues without the cluster. The first calls wait for as long as an election may take. If those get
// no answer, later ones don't wait at all until the cluster answers again: otherwise every request of a site would
// hang.
import { isRaftError, type RaftError } from '../../errors.js'
import { checkBoolean, refuse, show } from '../../option-checks.js'

/** What a store does when the cluster doesn't answer. */
export interface OutageOptions {
  /** How long it waits for an answer, ms. Keep it longer than an election takes. @defaultValue 3_000 */
  readonly waitMs?: number | undefined
  /**
   * Whether it then continues with this process's local data until the cluster answers again. If false, the call fails.
   * @defaultValue true
   */
  readonly alone?: boolean | undefined
}

/** Three elections with the default timeout, if each takes the longest time. */
const WAIT_MS = 3_000
const MAX_WAIT_MS = 600_000

export class CircuitBreaker {
  readonly waitMs: number
  readonly #mayGoOn: boolean
  readonly #probe: () => Promise<unknown>
  readonly #onBegin: ((reason: RaftError) => void) | undefined
  #isOn = false

  /** @param probe - resolves when the cluster answers. @throws RaftError RAFT_INVALID_OPTION */
  constructor(options: OutageOptions, probe: () => Promise<unknown>, onBegin?: (reason: RaftError) => void) {
    const { waitMs = WAIT_MS, alone = true } = options
    if (!(typeof waitMs === 'number' && waitMs >= 1 && waitMs <= MAX_WAIT_MS))
      refuse(`waitMs is ${show(waitMs)}: use a number of ms from 1 to ${MAX_WAIT_MS}`)
    checkBoolean('alone', alone)
    this.waitMs = waitMs
    this.#mayGoOn = alone
    this.#probe = probe
    this.#onBegin = onBegin
  }

  get isOn(): boolean {
    return this.#isOn
  }

  /**
   * Null if the store has to do without an answer.
   * @throws what the call throws, if the store may not work alone or the cluster is closed
   */
  async attempt<T>(call: () => Promise<T>): Promise<T | null> {
    if (this.#isOn) return null
    try {
      return await call()
    } catch (error) {
      if (!this.#mayGoOn || !isRaftError(error) || error.code === 'RAFT_STOPPED') throw error
      void this.#last(error)
      return null
    }
  }

  async #last(reason: RaftError): Promise<void> {
    if (this.#isOn) return
    this.#isOn = true
    this.#onBegin?.(reason)
    // Only these two take time to happen. After any other error, the next call finds out how things are.
    const isSilence = (error: unknown): boolean =>
      isRaftError(error, 'RAFT_TIMEOUT') || isRaftError(error, 'RAFT_NO_LEADER')
    while (this.#isOn) this.#isOn = await this.#probe().then(() => false, isSilence)
  }
}
