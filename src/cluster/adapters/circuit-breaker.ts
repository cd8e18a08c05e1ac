// Decides when a store falls back to local data. The first calls wait as long as an election may take. If they time
// out, later calls skip the cluster until it responds again; otherwise every request to the site would hang.
import { isRaftError, type RaftError } from '../../errors.js'
import { checkBoolean, refuse, show } from '../../option-checks.js'

/** Controls how a store behaves when the cluster is unavailable. */
export interface OutageOptions {
  /** How long the store waits for a response, in ms. Keep it longer than an election takes. @defaultValue 3_000 */
  readonly waitMs?: number | undefined
  /**
   * Whether, after a timeout, the store falls back to this process's local data until the cluster responds again. If
   * false, the call fails.
   * @defaultValue true
   */
  readonly alone?: boolean | undefined
}

/** Enough for three worst-case elections at the default election timeout. */
const WAIT_MS = 3_000
const MAX_WAIT_MS = 600_000

export class CircuitBreaker {
  readonly waitMs: number
  readonly #mayGoOn: boolean
  readonly #probe: () => Promise<unknown>
  readonly #onBegin: ((reason: RaftError) => void) | undefined
  #isOn = false

  /**
   * @param probe - resolves when the cluster responds
   * @throws RaftError RAFT_INVALID_OPTION
   */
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
   * Runs the call. Resolves with null if the store must fall back to local data.
   * @throws the call's error, if `failOpen` is false or the cluster is closed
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
    // Only these two errors take time to occur, so only they are retried. After any other error, the next call tries
    // the cluster itself.
    const isSilence = (error: unknown): boolean =>
      isRaftError(error, 'RAFT_TIMEOUT') || isRaftError(error, 'RAFT_NO_LEADER')
    while (this.#isOn) this.#isOn = await this.#probe().then(() => false, isSilence)
  }
}
