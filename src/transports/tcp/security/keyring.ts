// Where the credentials of a transport come from: its options, later ones set explicitly, and files that change. Only
// credentials that fit together take the place of those in force, so a file that is half written does no harm.
import type { Timer } from '../../../interfaces/clock.js'
import { RaftError, textOf } from '../../../errors.js'
import type { CounterSet } from '../counters.js'
import { LOOK_AT_FILES_MS } from '../limits.js'
import type { TcpPlatform } from '../platform.js'
import type { TcpCredentials } from './credential-options.js'
import { Credentials } from './credentials.js'
import { Expiry, problemOfTime } from './expiry.js'
import { type CredentialTexts, hasFiles, readCredentials } from './text-sources.js'

interface KeyringContext {
  readonly platform: Pick<TcpPlatform, 'every'>
  readonly ledger: CounterSet
  readonly onWarning: (warning: string) => void
  /** Called for each change after `open`. Throws when this node can't use them. */
  readonly onChange: (credentials: Credentials) => void
}

export class Keyring {
  readonly #context: KeyringContext
  #options: TcpCredentials
  #credentials: Credentials | null = null
  /** The texts of those in force. */
  #inForce = ''
  /** What is wrong with the files, and how many checks in a row have found that. */
  #problem = { text: '', looks: 0 }
  readonly #expiry = new Expiry()
  #timer: Timer | null = null
  /** Those whose files are being read. */
  #lookedAt: TcpCredentials | null = null
  /** One change after the other. */
  #turn: Promise<unknown> = Promise.resolve()

  constructor(options: TcpCredentials, context: KeyringContext) {
    this.#options = options
    this.#context = context
  }

  /** Reads them, and watches their files from then on. @throws RaftError RAFT_INVALID_OPTION */
  open(): Promise<Credentials> {
    return this.#inTurn(async () => {
      const texts = await readCredentials(this.#options)
      const credentials = await Credentials.of(this.#options, texts)
      this.#use(credentials, JSON.stringify(texts))
      return credentials
    })
  }

  /** Replaces the credentials. The current ones stay if these are invalid. @throws RaftError RAFT_INVALID_OPTION */
  replace(options: TcpCredentials): Promise<void> {
    return this.#inTurn(async () => {
      const texts = await readCredentials(options)
      const credentials = await Credentials.of(options, texts)
      const isOpen = this.#credentials !== null
      if (isOpen) this.#change(credentials)
      this.#options = options
      if (isOpen) this.#use(credentials, JSON.stringify(texts))
    })
  }

  close(): void {
    this.#credentials = null
    this.#timer?.cancel()
    this.#timer = null
  }

  /** @throws RaftError RAFT_INVALID_OPTION when this node, or all others, couldn't use them now */
  #change(credentials: Credentials): void {
    const [old, certificate] = [this.#credentials?.certificate, credentials.certificate]
    const isNew = certificate !== null && certificate.fingerprint256 !== old?.fingerprint256
    const problem = isNew ? problemOfTime(certificate, Date.now()) : null
    if (problem !== null) throw new RaftError('RAFT_INVALID_OPTION', `The TcpTransport option tls.cert ${problem}.`)
    this.#context.onChange(credentials)
  }

  #use(credentials: Credentials, texts: string): void {
    this.#credentials = credentials
    this.#inForce = texts
    this.#expiry.reset()
    this.#warnOfExpiry()
    if (credentials.doubt !== null) this.#context.onWarning(credentials.doubt)
    // Plain connections have nothing that could change or end.
    if (credentials.isPlainOnly) return
    this.#timer ??= this.#context.platform.every(LOOK_AT_FILES_MS, () => void this.#look())
  }

  #warnOfExpiry(): void {
    const certificate = this.#credentials?.certificate ?? null
    const warning = certificate === null ? null : this.#expiry.warning(certificate, Date.now())
    if (warning !== null) this.#context.onWarning(warning)
  }

  async #look(): Promise<void> {
    this.#warnOfExpiry()
    const options = this.#options
    // A disk that hangs must not pile up checks, nor hold up what is set explicitly.
    if (this.#lookedAt === options || !hasFiles(options)) return
    this.#lookedAt = options
    const reading = readCredentials(options)
    await reading.catch(() => undefined)
    await this.#inTurn(async () => {
      if (this.#options === options) await this.#takeChanges(reading)
    })
    if (this.#lookedAt === options) this.#lookedAt = null
  }

  /**
   * Files are written one after the other, so a problem is reported only if it persists at the next check, and only
   * once.
   */
  async #takeChanges(reading: Promise<CredentialTexts>): Promise<void> {
    try {
      const texts = await reading
      const found = JSON.stringify(texts)
      if (found !== this.#inForce) {
        const credentials = await Credentials.of(this.#options, texts)
        // Closed meanwhile.
        if (this.#credentials === null) return
        this.#change(credentials)
        this.#use(credentials, found)
      }
      this.#problem = { text: '', looks: 0 }
    } catch (error) {
      const text = textOf(error)
      this.#problem = { text, looks: text === this.#problem.text ? this.#problem.looks + 1 : 1 }
      if (this.#problem.looks !== 2) return
      this.#context.ledger.note('failedReloads', `new credentials are not taken, the old ones stay in use: ${text}`)
    }
  }

  #inTurn<T>(act: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(act)
    this.#turn = result.catch(() => undefined)
    return result
  }
}
