// Access control: checks passwords, slows down guessing, and reloads changed files while the server runs. It never
// reveals a password. With no password configured, everyone may do everything, as in Redis.
import type { Logger } from 'helios-raft'
import type { PasswordSources } from '../config/password-options.js'
import { errorText } from '../log/error-text.js'
import type { Credential } from './credential.js'
import { digestOf } from './credential.js'
import { type Credentials, DEFAULT_USER, readCredentials } from './credentials.js'
import { Guesses } from './guesses.js'
import type { Identity } from './rights.js'

/** How often the files are reread: file system events don't cross networks and containers. */
const LOOK_MS = 2_000
/** Minimum time between two log lines about wrong passwords. */
const QUIET_MS = 60_000
const EVERYBODY: Identity = Object.freeze({ name: DEFAULT_USER, right: 'admin' })

/** The credentials that a client presents. */
export interface Attempt {
  /** Without port. */
  readonly address: string
  /** Null: the password alone identifies the user. */
  readonly name: string | null
  readonly password: Uint8Array
}

export interface Refusal {
  /** `crowded`: this address has tried so many passwords that even the right one is refused. */
  readonly refused: 'wrong' | 'crowded'
  /** When the client may get its answer; null for immediately. Never rejects. */
  readonly delay: Promise<void> | null
}

/** A key that signs requests, and the user whose rights those requests get. */
export interface SigningKey {
  readonly identity: Identity
  readonly key: Buffer
}

interface AccessOptions {
  readonly sources: PasswordSources
  readonly logger: Logger
  /** Delay before a wrong password is answered. @defaultValue 1000 */
  readonly delayMs?: number | undefined
}

export class Access {
  readonly #sources: PasswordSources
  readonly #logger: Logger
  readonly #guesses: Guesses
  readonly #listeners = new Set<() => void>()
  #credentials: Credentials
  #wrong = 0
  /** How many of them have been logged. */
  #toldWrong = 0
  #quietUntil = 0
  #timer: NodeJS.Timeout | null = null
  #isStopped = false
  /** Why the files can't be used, as last logged. */
  #problem = ''

  private constructor({ sources, logger, delayMs }: AccessOptions, credentials: Credentials) {
    this.#sources = sources
    this.#logger = logger
    this.#guesses = new Guesses(delayMs)
    this.#credentials = credentials
  }

  /** Reads the files. Rejects with StartError. */
  static async open(options: AccessOptions): Promise<Access> {
    const credentials = await readCredentials(options.sources)
    for (const warning of credentials.warnings) options.logger.warn({}, warning)
    return new Access(options, credentials)
  }

  /** The identity of a client that hasn't sent a password yet; null if one is required. */
  get guest(): Identity | null {
    return this.#credentials.list.length === 0 ? EVERYBODY : null
  }

  /** Runs in constant time. @param name - null: the password alone identifies the user */
  check(name: string | null, password: Uint8Array): Identity | null {
    return this.#find(name, digestOf(password))
  }

  /** The same for a client that may be guessing. */
  logIn({ address, name, password }: Attempt): Identity | Refusal {
    const { guest } = this
    // The default user has no password, so any is right.
    if (guest !== null) return name === null || name === guest.name ? guest : { refused: 'wrong', delay: null }
    const digest = digestOf(password)
    const identity = this.#find(name, digest)
    if (identity !== null && this.#guesses.admits(address, identity.name)) return identity
    return this.#refuse(address, digest)
  }

  /** How many wrong passwords clients have sent. */
  get wrongPasswords(): number {
    return this.#wrong
  }

  /** False once the password that a client logged in with is revoked. */
  accepts(identity: Identity): boolean {
    return identity === this.guest || this.#credentials.list.some((credential) => credential === identity)
  }

  /** Calls back after the passwords have changed. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener)
  }

  /** What this node signs its own requests with; null without passwords. */
  async ownKey(): Promise<SigningKey | null> {
    const own = this.#credentials.list.find(({ right }) => right === 'admin')
    return own === undefined ? null : { identity: own, key: await own.signingKey() }
  }

  /** The keys that may sign a request claiming to be from that user. */
  keysOf(name: string): Promise<readonly SigningKey[]> {
    const own = this.#credentials.list.filter((credential) => credential.name === name)
    return Promise.all(own.map(async (identity) => ({ identity, key: await identity.signingKey() })))
  }

  /**
   * Like `logIn`, for a signed request: guessing passwords through signatures is slowed down too.
   * @param fits - whether that key made the signature
   */
  async recognize(
    { address, name, signature }: { readonly address: string; readonly name: string; readonly signature: string },
    fits: (key: Buffer) => boolean,
  ): Promise<SigningKey | Refusal> {
    const found = (await this.keysOf(name)).find(({ key }) => fits(key))
    if (found !== undefined && this.#guesses.admits(address, name)) return found
    return this.#refuse(address, digestOf(Buffer.from(signature)))
  }

  /** Reloads changed files from now until `stop`. */
  watch(): void {
    this.#isStopped = false
    if (!this.#credentials.canChange) return
    const look = (): void => {
      if (this.#isStopped) return
      this.#timer = setTimeout(() => void this.reload().then(look), LOOK_MS).unref()
    }
    look()
  }

  stop(): void {
    this.#isStopped = true
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  /** Reads the files again. When they can't be used, the passwords stay as they are, and the log says why. */
  async reload(): Promise<void> {
    let next: Credentials
    try {
      next = await readCredentials(this.#sources)
    } catch (error) {
      const problem = errorText(error)
      if (problem !== this.#problem) this.#logger.error({}, `The passwords stay as they were: ${problem}`)
      this.#problem = problem
      return
    }
    this.#problem = ''
    const before = this.#credentials.list
    // Known users keep the same object, which `accepts` looks for.
    const list = next.list.map((credential) => before.find((known) => known.equals(credential)) ?? credential)
    if (list.length === before.length && list.every((credential, at) => credential === before[at])) return
    this.#credentials = { ...next, list }
    const withdrawn = before.filter((known) => !list.includes(known)).length
    this.#logger.info({ accepted: list.length, withdrawn }, 'The passwords have changed')
    for (const listener of this.#listeners) listener()
  }

  /** A right password that is refused looks like a wrong one, so that it can't speed up guessing. */
  #refuse(address: string, digest: Buffer): Refusal {
    if (this.#guesses.isCrowded(address)) return { refused: 'crowded', delay: null }
    this.#tell(address)
    return { refused: 'wrong', delay: this.#guesses.note(address, digest) }
  }

  /** Logs the first wrong password at once and later ones in batches. No user names: people type their password there by mistake. */
  #tell(address: string): void {
    this.#wrong += 1
    const now = performance.now()
    if (now < this.#quietUntil) return
    this.#logger.warn({ address, count: this.#wrong - this.#toldWrong }, 'Wrong password')
    this.#toldWrong = this.#wrong
    this.#quietUntil = now + QUIET_MS
  }

  /** Checks all of them, even after a match. */
  #find(name: string | null, digest: Buffer): Identity | null {
    let found: Credential | null = null
    for (const credential of this.#credentials.list) {
      const isRight = credential.hasDigest(digest)
      if (isRight && (name === null || credential.name === name)) found = credential
    }
    return found
  }
}
