// The certificate that this node presents to clients. The files are polled, so rotation needs no restart. Files are not
// updated atomically, so a new certificate and key are loaded only once they have stopped changing and match each
// other. Until then the old pair stays in use.
import { createSecureContext, type SecureContextOptions } from 'node:tls'
import type { Logger } from 'helios-raft'
import type { CertificateFiles } from '../config/tls-options.js'
import { StartError } from '../config/usage-error.js'
import {
  NOT_PEM,
  readCredentialFile,
  readCredentialFileSync,
  textIn,
  type UnreadableFile,
} from '../config/credential-text.js'
import { errorText } from '../log/error-text.js'
import { unreadableError } from '../node/start-error.js'

/** Polling interval for the files. */
const POLL_MS = 1_000

/** Contents of the PEM files. */
export interface Pems {
  readonly cert: string
  readonly key: string
  readonly ca?: string
}

interface CertificatesOptions {
  readonly files: CertificateFiles
  readonly logger: Logger
  /** @defaultValue 1000 */
  readonly lookMs?: number | undefined
}

export class Certificates {
  readonly #options: CertificatesOptions
  readonly #listeners = new Set<(pems: Pems) => void>()
  #current: Pems
  /** The file contents at the last poll; a change is loaded once the next poll finds the same contents. */
  #seen: string
  #lastValidated: string
  #timer: NodeJS.Timeout | null = null

  /** Loads the files. Throws a StartError that names the file and the problem. */
  constructor(options: CertificatesOptions) {
    this.#options = options
    const { cert, key, ca } = options.files
    const pems = { cert: readNow(cert, '--tls-cert'), key: readNow(key, '--tls-key') }
    this.#current = ca === null ? pems : { ...pems, ca: readNow(ca, '--tls-ca') }
    const problem = problemOf(this.#current, options.files)
    if (problem !== null) {
      throw new StartError(
        `cannot use --tls-cert ${JSON.stringify(cert)} with --tls-key ${JSON.stringify(key)}: ${problem}`,
      )
    }
    this.#seen = JSON.stringify(this.#current)
    this.#lastValidated = this.#seen
  }

  get current(): Pems {
    return this.#current
  }

  /** Registers a listener that is called with each new certificate. */
  onChange(listener: (pems: Pems) => void): void {
    this.#listeners.add(listener)
  }

  /** Starts polling the files. */
  watch(): void {
    const { lookMs = POLL_MS } = this.#options
    const again = (): void => {
      this.#timer = setTimeout(() => void this.#poll().finally(() => this.#timer && again()), lookMs).unref()
    }
    again()
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
  }

  async #poll(): Promise<void> {
    const { cert, key, ca } = this.#options.files
    let pems: Pems | null = null
    let problem: string | null = null
    try {
      const pair = { cert: await readPem(cert, '--tls-cert'), key: await readPem(key, '--tls-key') }
      pems = ca === null ? pair : { ...pair, ca: await readPem(ca, '--tls-ca') }
    } catch (error) {
      problem = errorText(error)
    }
    const text = problem ?? JSON.stringify(pems)
    const isStill = text === this.#seen
    this.#seen = text
    if (!isStill || text === this.#lastValidated) return
    this.#lastValidated = text
    problem ??= pems === null ? null : problemOf(pems, this.#options.files)
    if (problem !== null || pems === null) {
      this.#options.logger.warn(
        { cert, key, reason: problem },
        'The new certificate is not usable: keeping the old one',
      )
      return
    }
    this.#current = pems
    for (const listener of this.#listeners) listener(pems)
    this.#options.logger.info({ cert }, 'New certificate')
  }
}

/** Returns the TLS context options, for a server or a client. */
export function contextOptions({ cert, key, ca }: Pems): SecureContextOptions {
  return { cert, key, minVersion: 'TLSv1.2', ...(ca === undefined ? {} : { ca }) }
}

/** Describes why the PEM files are unusable, or returns null if the certificate and key are valid and match. */
function problemOf(pems: Pems, files: CertificateFiles): string | null {
  try {
    if (pems.ca !== undefined && !pems.ca.includes('-----BEGIN CERTIFICATE-----')) {
      return `the file of --tls-ca holds no certificate: check ${JSON.stringify(files.ca)}`
    }
    if (pems.key.includes('ENCRYPTED')) {
      return "the key is encrypted with a passphrase: decrypt it with 'openssl pkey -in KEY -out NEW'"
    }
    createSecureContext(contextOptions(pems))
    return null
  } catch (error) {
    const text = errorText(error)
    if (/key values mismatch/i.test(text)) return 'they do not belong together'
    return /no start line/i.test(text) ? 'one of them is not PEM' : text
  }
}

function readNow(file: string, flag: string): string {
  let bytes: Uint8Array
  try {
    bytes = readCredentialFileSync(file)
  } catch (error) {
    throw unreadableError(error as UnreadableFile, flag)
  }
  return pemIn(bytes, `${JSON.stringify(file)} (${flag})`)
}

/** Reads a PEM file. Rejects with StartError. */
export async function readPem(file: string, flag: string): Promise<string> {
  const { bytes } = await readCredentialFile(file).catch((cause) => {
    throw unreadableError(cause, flag)
  })
  return pemIn(bytes, `${JSON.stringify(file)} (${flag})`)
}

function pemIn(bytes: Uint8Array, where: string): string {
  const text = textIn(bytes)
  if (text === null) throw new StartError(`${where} ${NOT_PEM}`)
  return text
}
