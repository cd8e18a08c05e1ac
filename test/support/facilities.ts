// What some tests need, but not every machine has. Make a test portable where that is possible; otherwise guard it with
// `it.runIf(has(…))`, or a single assertion with `if (has(…))`.
import { spawnSync } from 'node:child_process'
import { chmodSync, lstatSync, mkdtempSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Read at load time, because some tests replace `process`. */
const { platform } = process
const isUnix = (): boolean => platform !== 'win32'

/** A socket's path has at most 103 bytes on macOS, and the tests add up to 36 to the temporary directory. */
const MAX_TMPDIR_BYTES = 67

const FACILITIES = {
  linux: {
    description: 'Linux, for /proc, /dev/shm, its file errors or more than one loopback address',
    probe: () => platform === 'linux',
  },
  openssl: {
    description: 'the openssl program of OpenSSL 3 or later',
    probe: () => Number(/^OpenSSL (\d+)/.exec(String(spawnSync('openssl', ['version']).stdout))?.[1]) >= 3,
  },
  mkfifo: {
    description: 'the mkfifo program of a Unix system',
    // Git for Windows has the program, but Node.js sees its FIFOs as ordinary files.
    probe: () => isUnix() && worksInDirectory((directory) => spawnSync('mkfifo', [join(directory, 'a')]).status === 0),
  },
  unixModes: { description: 'Unix file modes', probe: () => worksInDirectory(keepsModes) },
  symlinks: { description: 'permission to create symbolic links', probe: () => worksInDirectory(createsSymlink) },
  unixSockets: { description: 'Unix sockets', probe: isUnix },
  shortTmpdir: {
    description: `a temporary directory whose path has at most ${MAX_TMPDIR_BYTES} bytes, for sockets`,
    probe: () => [tmpdir(), realpathSync.native(tmpdir())].every((path) => Buffer.byteLength(path) <= MAX_TMPDIR_BYTES),
  },
  unixSignals: { description: 'Unix signals', probe: isUnix },
  directorySync: { description: 'fsync of a directory', probe: isUnix },
  openFileChanges: { description: 'to truncate or remove files that are open', probe: isUnix },
}

export type Facility = keyof typeof FACILITIES

/**
 * Returns whether this machine has the facility. If not, it logs the reason for the skip, which `npm test` prints. With
 * REQUIRE_FACILITIES=1 it throws instead, so that CI can't lose a check unnoticed.
 */
export function has(facility: Facility): boolean {
  const { description, probe } = FACILITIES[facility]
  if (probe()) return true
  if (process.env['REQUIRE_FACILITIES'] === '1') {
    throw new Error(`REQUIRE_FACILITIES=1 forbids skipping the checks that need ${description}`)
  }
  console.log(`skipped: the checks that need ${description}`)
  return false
}

function worksInDirectory(attempt: (directory: string) => boolean): boolean {
  const directory = mkdtempSync(join(tmpdir(), 'helios-probe-'))
  try {
    return attempt(directory)
  } catch {
    // The code of a refusal varies by system.
    return false
  } finally {
    rmSync(directory, { recursive: true })
  }
}

function keepsModes(directory: string): boolean {
  chmodSync(directory, 0o750)
  return (statSync(directory).mode & 0o777) === 0o750
}

function createsSymlink(directory: string): boolean {
  const link = join(directory, 'link')
  symlinkSync('target', link)
  return lstatSync(link).isSymbolicLink()
}
