// Real file descriptor exhaustion: runs the built package under a low ulimit.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('descriptors/node.mjs', import.meta.url))

it.runIf(has('unixShell'))(
  'a node that runs out of file descriptors waits for one, and acknowledges every write',
  async () => {
    const directory = tempDirectory('helios-descriptors-')
    const limited = ['-c', 'ulimit -n 256; exec "$@"', 'sh', process.execPath, PROGRAM, directory]
    const { stdout } = await promisify(execFile)('sh', limited)
    expect(JSON.parse(stdout)).toEqual({ answered: 200, missed: true, isSnapshotWhole: true })
  },
)

it.runIf(has('unixShell'))(
  'a LevelDB log that runs out of file descriptors waits for one, and keeps every entry',
  async () => {
    const directory = tempDirectory('helios-descriptors-')
    const program = fileURLToPath(new URL('descriptors/level.mjs', import.meta.url))
    const limited = ['-c', 'ulimit -n 256; exec "$@"', 'sh', process.execPath, program, directory]
    const { stdout } = await promisify(execFile)('sh', limited)
    expect(JSON.parse(stdout)).toEqual({ written: 120, read: 120, opened: 3 })
  },
)

it.runIf(has('unixShell'))(
  'a process that has run out of file descriptors can still renew its lock on the data directory',
  async () => {
    const directory = tempDirectory('helios-descriptors-')
    const program = fileURLToPath(new URL('descriptors/owner.mjs', import.meta.url))
    const limited = ['-c', 'ulimit -n 256; exec "$@"', 'sh', process.execPath, program, directory]
    const { stdout } = await promisify(execFile)('sh', limited)
    const known = { isForeign: true, isMissing: true, names: ['owner-1'] }
    expect(JSON.parse(stdout)).toEqual({ renewed: [true, true], ...known, isSame: true })
  },
)

async function runCrowded(...args: string[]) {
  const directory = tempDirectory('helios-descriptors-')
  const program = fileURLToPath(new URL('descriptors/crowded.mjs', import.meta.url))
  const limited = ['-c', 'ulimit -n 256; exec "$@"', 'sh', process.execPath, program, directory, ...args]
  return JSON.parse((await promisify(execFile)('sh', limited)).stdout)
}

it.runIf(has('unixShell')).each(['wal', 'level'])(
  'a node with the %s log store keeps writing its log and snapshots, and reading and writing markers, using reserved file descriptors when clients have used up all the rest',
  async (store) => {
    expect(await runCrowded(store)).toEqual({ answered: 100, restored: 100, marker: '100', races: 0 })
  },
)

it.runIf(has('unixShell'))(
  'a node keeps its reserved file descriptors from clients when another thread takes the one that was freed for a snapshot',
  async () => {
    expect(await runCrowded('wal', 'raced')).toEqual({ answered: 100, restored: 100, marker: '100', races: 1 })
  },
)

it.runIf(has('unixShell'))(
  'concurrent opens keep working with reserved file descriptors when clients have used up all the rest',
  async () => {
    expect(await runCrowded('wal', 'concurrent')).toEqual({ answered: 100, restored: 100, marker: '100', races: 0 })
  },
)

it.runIf(has('unixShell'))(
  'while file descriptors are scarce, a node counts the free ones once a second, not at each open',
  async () => {
    expect(await runCrowded('wal', 'scarce')).toMatchObject({ restored: 100, exhaustions: 1 })
  },
)
