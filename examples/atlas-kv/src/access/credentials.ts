// Loads the accepted passwords from flags, the environment and password files. Messages never include a password, or
// any text that might be one.
import {
  PASSWORD_FILE_FLAG,
  passwordProblem,
  type PasswordSources,
  USERS_FILE_FLAG,
} from '../config/password-options.js'
import { StartError } from '../config/usage-error.js'
import { Credential } from './credential.js'
import { type Right, RIGHTS } from './rights.js'
import { readSecretFile, type SecretFile } from './secret-file.js'

/** Name of the user that --requirepass applies to, as in Redis. */
export const DEFAULT_USER = 'default'
/** Bounded because every login attempt is compared with every credential. */
const MAX_CREDENTIALS = 1_000
/** A valid user name: no colon, which ends the name in HTTP Basic auth, and no leading #, which starts a comment. */
const NAME = /^(?!#)[!-9;-~]{1,64}$/

export interface Credentials {
  /** The node uses the first `admin` credential for its own requests. */
  readonly list: readonly Credential[]
  readonly warnings: readonly string[]
  /** Whether any credential comes from a file that can change. */
  readonly canChange: boolean
}

interface Entry {
  /** Source of the entry, for error messages. */
  readonly where: string
  readonly name: string
  readonly right: Right
  readonly password: string
}

/** Parses one line of a password file. Returns null for a comment line. */
type LineParser = (text: string, where: string) => Entry | null

/** Reads and validates the configured passwords. Rejects with StartError. */
export async function readCredentials({ password, passwordFile, usersFile }: PasswordSources): Promise<Credentials> {
  const entries: Entry[] = []
  const files: SecretFile[] = []
  const read = async (path: string, flag: string, entryOf: LineParser): Promise<void> => {
    const file = await readSecretFile(path, flag)
    files.push(file)
    for (const { number, text } of file.lines) {
      const entry = entryOf(text, `line ${number} of ${file.where}`)
      if (entry !== null) entries.push(entry)
    }
  }
  if (password !== null) entries.push(defaultUser(password, '--requirepass'))
  if (passwordFile !== null) await read(passwordFile, PASSWORD_FILE_FLAG, defaultUser)
  if (usersFile !== null) await read(usersFile, USERS_FILE_FLAG, userOf)
  if (password !== null || files.length > 0) validateEntries(entries)
  return {
    list: entries.map(({ name, right, password: own }) => new Credential(name, right, own)),
    warnings: files.filter(({ isPublic }) => isPublic).map(publicWarning),
    canChange: files.some(({ isLasting }) => isLasting),
  }
}

function defaultUser(password: string, where: string): Entry {
  return checked({ where, name: DEFAULT_USER, right: 'admin', password })
}

function userOf(text: string, where: string): Entry | null {
  if (text.startsWith('#')) return null
  const [, name = '', word = '', password = ''] = /^(\S+)[ \t]+(\S+)[ \t]+(.+)$/.exec(text) ?? []
  const right = RIGHTS.find((candidate) => candidate === word)
  if (right === undefined) {
    throw new StartError(`${where} is not "name right password", with the right ${RIGHTS.join(', ')}`)
  }
  if (!NAME.test(name))
    throw new StartError(`${where} has a name that is longer than 64 characters, or not ASCII, or has a colon`)
  return checked({ where, name, right, password })
}

function checked(entry: Entry): Entry {
  const problem = passwordProblem(entry.password)
  if (problem === null) return entry
  throw new StartError(`the password in ${entry.where} ${problem}`)
}

function validateEntries(entries: readonly Entry[]): void {
  if (entries.length > MAX_CREDENTIALS)
    throw new StartError(`there are more than ${MAX_CREDENTIALS} passwords: remove some`)
  const [byName, byPassword] = [new Map<string, Entry>(), new Map<string, Entry>()]
  for (const entry of entries) {
    const same = byName.get(entry.name) ?? entry
    if (same.right !== entry.right)
      throw new StartError(
        `${entry.where} gives ${entry.name} a different right from ${same.where}: keep one of the two`,
      )
    // Passwords must be unique, because a bearer token carries no user name.
    const other = byPassword.get(entry.password) ?? entry
    if (other.name !== entry.name)
      throw new StartError(
        `${entry.where} has the password of another user, in ${other.where}: each needs one of its own`,
      )
    byName.set(entry.name, entry)
    byPassword.set(entry.password, entry)
  }
  if (entries.some(({ right }) => right === 'admin')) return
  throw new StartError(
    `${USERS_FILE_FLAG} has no user with the admin right, which the nodes need to call each other: add one`,
  )
}

function publicWarning({ where }: SecretFile): string {
  return `${where} can be read by everybody on this machine: chmod 600`
}
