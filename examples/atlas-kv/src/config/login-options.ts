// Parses the atlasctl options for connecting to a cluster that uses passwords or TLS. Does no I/O.
import type { Flags, FlagSpec } from './flags.js'
import { quote, valueFlag, variableOf } from './flags.js'
import { PASSWORD_FILE_FLAG } from './password-options.js'
import { UsageError } from './usage-error.js'

/** The credentials that atlasctl presents, and the CA that it trusts. */
export interface Login {
  readonly user: string
  readonly password: string | { readonly file: string } | null
  /** CA file for verifying the nodes' certificates; null for no TLS. */
  readonly ca: string | null
}

type Environment = Readonly<Record<string, string | undefined>>

const PASSWORD = 'requirepass'
const PASSWORD_FILE = 'requirepass-file'
const CA = 'tls-ca'
const USER = 'user'

export const LOGIN_FLAGS: readonly FlagSpec[] = [
  valueFlag(PASSWORD_FILE, 'FILE', `file of passwords; the first is used (or ${variableOf(PASSWORD)})`),
  valueFlag(USER, 'NAME', 'user name from --users-file (default default)'),
  valueFlag(CA, 'FILE', `use TLS; PEM file of the nodes' CA (or ${variableOf(CA)})`),
]

/** Returns the login options, or undefined if none are given. Throws UsageError. */
export function loginOf(flags: Flags, environment: Environment): Login | undefined {
  const given = (name: string): string | null => flags.get(name) ?? (environment[variableOf(name)]?.trim() || null)
  const file = given(PASSWORD_FILE)
  // A flag takes precedence over the environment.
  const text = flags.has(PASSWORD_FILE) ? null : (environment[variableOf(PASSWORD)] ?? null)
  if (text === '') throw new UsageError(`${variableOf(PASSWORD)} is set but empty: give it the password, or unset it`)
  const password = text ?? (file === null ? null : { file })
  // The environment may be shared with a server, so use its CA only if the HTTP port has TLS.
  const ports = environment[variableOf('tls-ports')]?.split(',').map((port) => port.trim())
  const ca = flags.get(CA) ?? (ports === undefined || ports.includes('http') ? given(CA) : null)
  const user = flags.get(USER)
  if (user !== undefined && password === null) {
    throw new UsageError(`--${USER} ${quote(user)} needs a password: add ${PASSWORD_FILE_FLAG} FILE`)
  }
  return password === null && ca === null ? undefined : { user: user ?? 'default', password, ca }
}
