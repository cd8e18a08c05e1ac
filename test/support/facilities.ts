// What some tests need, but not every machine has. Make a test portable where that is possible; otherwise guard it with
// `it.runIf(has(…))`, or a single assertion with `if (has(…))`. .ci/install.sh installs the programs on Debian.
import { realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { PREVIOUS_RELEASE } from './previous-release.mjs'
import {
  createsNetwork,
  createsSymlink,
  findChromium,
  keepsModes,
  mounts,
  mountsInNamespace,
  outputOf,
  succeeds,
  worksInDirectory,
} from './probes.js'

/** Read at load time, because some tests replace `process`. */
const { arch, platform } = process
const isUnix = (): boolean => platform !== 'win32'

/** A socket's path has at most 103 bytes on macOS, and the tests add up to 36 to the temporary directory. */
const MAX_TMPDIR_BYTES = 67

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const USER_NAMESPACE = ['--user', '--map-root-user', '--mount']

const FACILITIES = {
  linux: {
    description: 'Linux, for /proc, /dev/shm, its file errors or more than one loopback address',
    probe: () => platform === 'linux',
  },
  openssl: {
    description: 'the openssl program of OpenSSL 3 or later',
    probe: () => Number(/^OpenSSL (\d+)/.exec(outputOf('openssl', ['version']))?.[1]) >= 3,
  },
  mkfifo: {
    description: 'the mkfifo program of a Unix system',
    // Git for Windows has the program, but Node.js sees its FIFOs as ordinary files.
    probe: () => isUnix() && worksInDirectory((directory) => succeeds('mkfifo', [join(directory, 'a')])),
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
  unixShell: { description: 'a Unix shell, for pipes and ulimit', probe: isUnix },
  x86: { description: 'an x86-64 processor', probe: () => arch === 'x64' },
  root: { description: 'to run as root', probe: () => process.getuid?.() === 0 },
  mount: {
    description: 'permission to mount a volume (root on Linux, or a privileged container)',
    probe: () => platform === 'linux' && worksInDirectory(mounts),
  },
  mountNamespace: {
    description: 'permission to mount a volume under unshare, as root or in a user namespace',
    probe: () => [['--mount'], USER_NAMESPACE].some(mountsInNamespace),
  },
  userNamespace: {
    description: 'permission to mount a volume in a user namespace',
    probe: () => mountsInNamespace(USER_NAMESPACE),
  },
  networkNamespace: {
    description: 'a network namespace with IPv6 and veth links, and the ip program (Debian: iproute2)',
    probe: createsNetwork,
  },
  gitHistory: {
    description: 'the previous release in git (git fetch --unshallow)',
    probe: () => succeeds('git', ['-C', ROOT, 'cat-file', '-e', `${PREVIOUS_RELEASE}^{commit}`]),
  },
  script: {
    description: 'the script program of util-linux, for a terminal (Debian: bsdutils)',
    probe: () => outputOf('script', ['--version']).includes('util-linux'),
  },
  curl: { description: 'curl', probe: () => succeeds('curl') },
  chromium: { description: 'Chromium (Debian: chromium)', probe: () => findChromium() !== undefined },
  go: {
    description: 'Go 1.27 or later',
    probe: () => Number(/ go1\.(\d+)/.exec(outputOf('go', ['version']))?.[1]) >= 27,
  },
  systemd: { description: 'systemd-analyze (Debian: systemd)', probe: () => succeeds('systemd-analyze') },
  prometheus: {
    description: 'prometheus and promtool (Debian: prometheus)',
    probe: () => succeeds('prometheus') && succeeds('promtool'),
  },
  redisServer: {
    description: 'redis-server for Unix (Debian: redis-server)',
    // The ports of Redis to Windows have no socket files.
    probe: () => isUnix() && succeeds('redis-server'),
  },
  redis70: {
    description: 'release 7.0 of redis-server, which Atlas KV matches (Debian 12: redis-server)',
    probe: () => outputOf('redis-server', ['--version']).includes(' v=7.0.'),
  },
  redisTools: {
    description: 'redis-cli with TLS, and redis-benchmark (Debian: redis-tools)',
    probe: () => outputOf('redis-cli', ['--help']).includes('--tls') && succeeds('redis-benchmark'),
  },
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
    throw new Error(
      `REQUIRE_FACILITIES=1 forbids skipping the checks that need ${description}. Provide that, or set REQUIRE_FACILITIES=0`,
    )
  }
  console.log(`skipped: the checks that need ${description}`)
  return false
}

/** Returns whether a setting of `.ci/run --long` enables checks that take minutes to install. If not, it logs the skip. */
export function isEnabled(setting: 'EVERY_INSTALL' | 'WITH_COLLECTOR' | 'WITH_NEST'): boolean {
  if (process.env[setting] === '1') return true
  console.log(`skipped: the checks that ${setting}=1 enables, as in .ci/run --long`)
  return false
}
