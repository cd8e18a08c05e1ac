// Resolves the sources of a server's passwords from flags and the environment. Reads no files, and never includes a
// password in a message.
import { mistakeIn } from './credential-text.js'
import { variableOf } from './flags.js'
import { inSecurity, type Setting, setting } from './setting.js'
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'

/** Where passwords come from. If all are null, clients need none. */
export interface PasswordSources {
  readonly password: string | null
  /** File with one password per line. All are accepted, and the node uses the first for its own requests. */
  readonly passwordFile: string | null
  /** File with one `name right password` line per user. */
  readonly usersFile: string | null
}

const PASSWORD = 'requirepass'
const PASSWORD_FILE = 'requirepass-file'
const USERS_FILE = 'users-file'
/** Flag names for error messages. */
export const PASSWORD_FILE_FLAG = `--${PASSWORD_FILE}`
export const USERS_FILE_FLAG = `--${USERS_FILE}`

export const PASSWORD_SETTINGS: readonly Setting[] = [
  setting(PASSWORD, 'PASSWORD', 'password that clients must send; prefer a file or the environment', {
    isSecret: true,
  }),
  setting(PASSWORD_FILE, 'FILE', 'file of passwords, one per line: all are accepted; reloaded when it changes'),
  setting(USERS_FILE, 'FILE', 'lines "name right password", right: read, write or admin; reloaded when it changes'),
].map(inSecurity)

/** Short enough for an HTTP header, and for an argument of a client that hasn't logged in. */
const MAX_PASSWORD_BYTES = 2_048

/** Validates and returns the password sources. Throws UsageError. */
export function passwordSourcesOf(values: SettingValues): PasswordSources {
  const password = values.text(PASSWORD) ?? null
  const passwordFile = values.text(PASSWORD_FILE) ?? null
  // A deployment template with a missing secret must not leave the server without a password.
  const [mention] = values.mentions(PASSWORD)
  if (password === null && passwordFile === null && mention !== undefined) {
    throw new UsageError(`${mention} is set but empty: give it a password, or unset it`)
  }
  if (password !== null && passwordFile !== null) {
    throw new UsageError(
      `${values.where(PASSWORD)} and ${values.where(PASSWORD_FILE)} are both given: drop one of the two`,
    )
  }
  const problem = password === null ? null : passwordProblem(password)
  if (problem !== null) throw new UsageError(`the password of ${values.where(PASSWORD)} ${problem}`)
  return { password, passwordFile, usersFile: values.text(USERS_FILE) ?? null }
}

export function hasPassword(sources: PasswordSources): boolean {
  return Object.values(sources).some((source) => source !== null)
}

export function passwordWarnings(values: SettingValues): readonly string[] {
  if (!values.isFlag(PASSWORD)) return []
  return [
    `--${PASSWORD} is visible in the process list, where everybody on this machine can read it: use --${PASSWORD_FILE} or ${variableOf(PASSWORD)}`,
  ]
}

/** Why the password is unusable or likely to be a hard-to-find mistake; null if it is fine. */
export function passwordProblem(password: string): string | null {
  if (password === '') return 'is empty'
  if (password !== password.trim()) return 'begins or ends with a space: remove it'
  if (/[\u0000-\u001f\u007f]/.test(password)) return 'holds a control character: remove it'
  if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) return `is longer than ${MAX_PASSWORD_BYTES} bytes`
  const mistake = mistakeIn(password)
  return mistake === null ? null : `is ${mistake}: write a real password, such as one from 'openssl rand -hex 32'`
}
