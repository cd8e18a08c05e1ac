// Builds one-line startup errors that state what failed, where, and how to fix it.
import { isRaftError } from 'helios-raft'
import { PATH_NOT_SHOWN, type UnreadableFile } from '../config/credential-text.js'
import { StartError } from '../config/usage-error.js'
import type { Address } from '../config/values.js'
import { formatAddress } from '../config/values.js'
import { errorText } from '../log/error-text.js'
import { isFileInUse } from './files.js'

const FILE_IN_USE =
  'another program may hold the file open; exclude its directory from virus scanners, indexers and backups, and check its permissions'
const REASONS: ReadonlyMap<string, string> = new Map([
  ['EADDRINUSE', 'the port is taken; stop the other process or choose another port'],
  ['EADDRNOTAVAIL', 'this machine has no such address; choose one that it has'],
  ['EACCES', 'this user has no permission; choose another location or change the permissions'],
  ['EPERM', 'this user has no permission; choose another location or change the permissions'],
  ['ENOTFOUND', 'the host name is unknown; use an IP address'],
  ['ENOENT', 'there is no such file or directory; check the path'],
  ['ENOTDIR', 'a part of the path is a file; choose another directory'],
  ['EISDIR', 'it is a directory; name a file'],
  ['EEXIST', 'a file exists at that path; choose another directory'],
  ['ENOSPC', 'the disk is full, or has no inodes left (df -i); free up space or choose another disk'],
  ['EROFS', 'the disk is read-only; choose another directory'],
  ['ECONNREFUSED', 'nothing listens there; is the node up, and does it have HTTP (--http)?'],
  ['ETIMEDOUT', 'nothing answers there; is the machine up, and the port open?'],
  ['EHOSTUNREACH', 'there is no route to that host; check the address'],
  ['UND_ERR_SOCKET', 'the connection was closed without an answer; is it the HTTP port of a node?'],
  ['ECONNRESET', 'the connection was closed without an answer; is it the HTTP port of a node?'],
])

const LISTEN_SYSCALLS: readonly unknown[] = ['getaddrinfo', 'bind', 'listen']

/**
 * Creates the error for a failure to listen on an address.
 * @param flag - the flag that specified the address
 */
export function listenError(error: unknown, what: string, address: Address, flag: string): StartError {
  // The Raft transport also loads its credentials when it listens. Those errors name the file, and the port is not at fault.
  if (isRaftError(error) && !LISTEN_SYSCALLS.includes((error.cause as NodeJS.ErrnoException | undefined)?.syscall)) {
    return new StartError(`cannot start: ${error.message}`, { cause: error })
  }
  return new StartError(`cannot listen for ${what} on ${formatAddress(address)} (${flag}): ${reasonOf(error)}`, {
    cause: error,
  })
}

/**
 * Creates the error for a directory that can't be used.
 * @param flag - the flag that specified the directory
 */
export function directoryError(error: unknown, directory: string, flag: string): StartError {
  // All parent directories exist by now, so ENOENT means that the file system doesn't allow directories there.
  const isRefused = error instanceof Error && 'code' in error && error.code === 'ENOENT'
  const reason = isRefused ? 'directories cannot be created there; choose another location (ENOENT)' : reasonOf(error)
  return new StartError(`cannot use directory ${JSON.stringify(directory)} (${flag}): ${reason}`, { cause: error })
}

/**
 * Creates the error for a file of credentials or settings that can't be read.
 * @param setting - the flag or variable that names the file
 */
export function unreadableError(cause: UnreadableFile, setting: string): StartError {
  const message =
    cause.path === undefined
      ? `cannot read the file of ${setting}: ${reasonOf(cause)}; ${PATH_NOT_SHOWN}`
      : `cannot read ${setting} ${JSON.stringify(cause.path)}: ${reasonOf(cause)}`
  return new StartError(message, { cause })
}

/** Wraps an error from RaftNode.start. The library's messages already explain what happened and what to do. */
export function nodeError(error: unknown, directory: string): StartError {
  if (
    isRaftError(
      error,
      'RAFT_STORAGE',
      'RAFT_LOCKED',
      'RAFT_CORRUPTION',
      'RAFT_IDENTITY',
      'RAFT_VERSION',
      'RAFT_DIVERGED',
    )
  ) {
    return new StartError(`cannot start on ${JSON.stringify(directory)} (--raft-data-dir): ${error.message}`, {
      cause: error,
    })
  }
  return new StartError(`cannot start: ${errorText(error)}`, { cause: error })
}

/** Describes a system error, with advice if its code is a known one. Follows the `cause` chain. */
export function reasonOf(error: unknown): string {
  for (let at: unknown = error; at instanceof Error; at = at.cause) {
    // A DOMException's code is a number.
    const code = String((at as NodeJS.ErrnoException).code ?? '')
    if (isFileInUse(at)) return `${FILE_IN_USE} (${code})`
    const reason = code.startsWith('HPE_')
      ? 'what answers there is not HTTP; name the HTTP port of a node (its --http)'
      : REASONS.get(code)
    if (reason !== undefined) return `${reason} (${code})`
  }
  return errorText(error)
}
