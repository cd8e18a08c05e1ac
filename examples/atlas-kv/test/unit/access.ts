// Access control fixtures for server tests, with or without user passwords.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Logger } from 'helios-raft'
import { Access } from '../../src/access/access.js'
import type { PasswordSources } from '../../src/config/password-options.js'

const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} }

/** Creates an `Access` that rejects wrong passwords without a delay, and also serves requests that have no socket. */
export function accessOf(sources: Partial<PasswordSources>, logger: Logger = SILENT): Promise<Access> {
  const all = { password: null, passwordFile: null, usersFile: null, ...sources }
  return Access.open({ sources: all, hasProtectedMode: false, logger, delayMs: 0 })
}

/** Creates an `Access` from --users-file lines, plus the admin password `secret`. */
export async function accessOfUsers(...users: readonly string[]): Promise<Access> {
  const directory = mkdtempSync(join(tmpdir(), 'atlas-users-'))
  try {
    writeFileSync(join(directory, 'users'), users.join('\n'), { mode: 0o600 })
    return await accessOf({ password: 'secret', usersFile: join(directory, 'users') })
  } finally {
    rmSync(directory, { recursive: true })
  }
}

/** An `Access` that requires no password. */
export const OPEN: Access = await accessOf({})
