// Loads a transport's credentials from its options, explicit updates, and changing files. Only a complete, consistent
// set replaces the current one, so a half-written file is harmless.
import type { Timer } from '../../../interfaces/clock.js'
import { RaftError, textOf } from '../../../base/errors.js'
import { oneLine } from '../../../base/values.js'
import type { CounterSet } from '../counters.js'
import { CREDENTIAL_POLL_MS } from '../limits.js'
import type { TcpPlatform } from '../platform.js'
import type { TcpCredentials } from './credential-options.js'
import { Credentials } from './credentials.js'
import { ExpiryWarner, problemOfTime } from './expiry.js'
import { type CredentialTexts, filesOf, readCredentials, withFiles } from './text-sources.js'

interface KeyringContext {
  readonly platform: Pick<TcpPlatform, 'every'>
  readonly counters: CounterSet
  readonly onWarning: (warning: string) => void
  /** Called for each change after `open`. Throws if this node can't use the new credentials. */
  readonly onChange: (credentials: Credentials) => void
}

export class Keyring {
  readonly #context: KeyringContext
  #options: TcpCredentials
  #credentials: Credentials | null = null
  /** The source texts of the current credentials, as JSON, to detect changes. */
  #currentTexts = ''
  /** The current problem with the files, and the number of consecutive checks that found it. */
  #problem = { text: '', looks: 0 }
  readonly #expiry = new ExpiryWarner()
  #timer: Timer | null = null
  /** The options whose files are currently being read. */
  #polling: TcpCredentials | null = null
  /** Promise chain that serializes changes. */
  #queue: Promise<unknown> = Promise.resolve()

  constructor(options: TcpCredentials, context: KeyringContext) {
    this.#options = options
    this.#context = context
  }

  /** Loads the credentials and starts watching their files. @throws RaftError RAFT_INVALID_OPTION */
  open(): Promise<Credentials> {
    return this.#enqueue(async () => {
      const texts = await readCredentials(this.#options)
      const credentials = await Credentials.of(this.#options, texts)
      this.#use(credentials, texts)
      return credentials
    })
  }

  /** Replaces the credentials. The current ones stay if these are invalid. @throws RaftError RAFT_INVALID_OPTION */
  replace(options: TcpCredentials): Promise<void> {
    return this.#enqueue(async () => {
      const texts = await readCredentials(options)
      const credentials = await Credentials.of(options, texts)
      const isOpen = this.#credentials !== null
      if (isOpen) this.#change(credentials)
      this.#options = options
      if (isOpen) this.#use(credentials, texts)
    })
  }

  close(): void {
    this.#credentials = null
    this.#timer?.cancel()
    this.#timer = null
  }

  /**
   * @throws RaftError RAFT_INVALID_OPTION when this node can't use the new credentials, or all peers would reject them
   */
  #change(credentials: Credentials): void {
    const old = this.#credentials?.certificate
    const certificate = credentials.certificate
    const isNew = certificate !== null && certificate.fingerprint256 !== old?.fingerprint256
    const problem = isNew ? problemOfTime(certificate, Date.now()) : null
    if (problem !== null) {
      throw new RaftError(
        'RAFT_INVALID_OPTION',
        withFiles(`The TcpTransport option tls.cert ${problem}.`, credentials.options),
      )
    }
    this.#context.onChange(credentials)
  }

  #use(credentials: Credentials, texts: CredentialTexts): void {
    this.#credentials = credentials
    this.#currentTexts = JSON.stringify(texts)
    this.#expiry.reset()
    this.#warnOfExpiry()
    if (credentials.warning !== null) this.#context.onWarning(credentials.warning)
    // Plain connections have no credentials that could change or expire.
    if (credentials.isPlainOnly) return
    this.#timer ??= this.#context.platform.every(CREDENTIAL_POLL_MS, () => void this.#poll())
  }

  #warnOfExpiry(): void {
    const certificate = this.#credentials?.certificate ?? null
    const warning = certificate === null ? null : this.#expiry.warning(certificate, Date.now())
    if (warning !== null) this.#context.onWarning(warning)
  }

  async #poll(): Promise<void> {
    this.#warnOfExpiry()
    const options = this.#options
    // Read the credential files outside the update queue, and only one read at a time. A stalled disk then neither
    // blocks explicit credential updates nor piles up reads.
    if (this.#polling === options || filesOf(options).length === 0) return
    this.#polling = options
    const reading = readCredentials(options)
    await reading.catch(() => undefined)
    await this.#enqueue(async () => {
      if (this.#options === options) await this.#takeChanges(reading)
    })
    if (this.#polling === options) this.#polling = null
  }

  /**
   * Applies changed credential files. A problem is reported only once, and only if it persists at the next check,
   * because the files are not updated atomically.
   */
  async #takeChanges(reading: Promise<CredentialTexts>): Promise<void> {
    try {
      const texts = await reading
      if (JSON.stringify(texts) !== this.#currentTexts) {
        const credentials = await Credentials.of(this.#options, texts)
        // Discard the new credentials if `close` was called while they were being loaded.
        if (this.#credentials === null) return
        this.#change(credentials)
        this.#use(credentials, texts)
      }
      this.#problem = { text: '', looks: 0 }
    } catch (error) {
      const text = textOf(error)
      this.#problem = { text, looks: text === this.#problem.text ? this.#problem.looks + 1 : 1 }
      if (this.#problem.looks !== 2) return
      this.#context.counters.record('failedReloads')
      this.#context.onWarning(oneLine(`the new credentials were rejected, and the old ones stay in use: ${text}`))
    }
  }

  #enqueue<T>(act: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(act)
    this.#queue = result.catch(() => undefined)
    return result
  }
}
