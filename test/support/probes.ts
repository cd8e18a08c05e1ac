// Tries out what this machine can do, for facilities.ts. A probe leaves nothing behind.
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, lstatSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'

const CHROMIUM_NAMES = ['chromium', 'chromium-browser', 'google-chrome']

/** Returns whether a program is installed and exits with 0. */
export function succeeds(program: string, args: readonly string[] = ['--version']): boolean {
  return spawnSync(program, args).status === 0
}

/** Returns what a program prints on stdout and stderr, which is nothing if it isn't installed. */
export function outputOf(program: string, args: readonly string[]): string {
  const { stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8' })
  return error === undefined ? stdout + stderr : ''
}

/** Returns the path of Chromium, if it is on the PATH. */
export function findChromium(): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .flatMap((directory) => CHROMIUM_NAMES.map((name) => join(directory, name)))
    .find(existsSync)
}

export function worksInDirectory(attempt: (directory: string) => boolean): boolean {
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

export function keepsModes(directory: string): boolean {
  chmodSync(directory, 0o750)
  return (statSync(directory).mode & 0o777) === 0o750
}

export function createsSymlink(directory: string): boolean {
  const link = join(directory, 'link')
  symlinkSync('target', link)
  return lstatSync(link).isSymbolicLink()
}

export function mounts(directory: string): boolean {
  return succeeds('mount', ['-t', 'tmpfs', 'tmpfs', directory]) && succeeds('umount', ['--lazy', directory])
}

/** Returns whether a volume can be mounted in the namespaces that these flags of `unshare` create. */
export function mountsInNamespace(flags: readonly string[]): boolean {
  return worksInDirectory((directory) => succeeds('unshare', [...flags, 'mount', '-t', 'tmpfs', 'tmpfs', directory]))
}

/** Returns whether a process can get a network of its own, with IPv6 that it can switch off. */
export function createsNetwork(): boolean {
  const script = [
    'ip link set lo up',
    'ip link add type veth',
    'ip route get ::1',
    'echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6',
  ].join(' && ')
  return succeeds('unshare', ['--user', '--map-root-user', '--net', '--pid', '--kill-child', 'sh', '-c', script])
}
