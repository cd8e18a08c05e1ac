// Tests a LevelState on a disk that flips bits, and in a process that runs out of file descriptors.
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { consoleLogger } from 'helios-raft'
import { LevelState, type LevelStateOptions, ReplicatedLevel } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'
import { Driver } from '../../support/level-driver.js'

// Turn off the background verification, which could find a flipped bit before the read that a test expects to find it.
vi.mock('../../../src/abstract-level/state/scrubber.js')

const program = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const TRIALS = Number(process.env['LEVEL_FLIPS'] ?? 150)

/** Flips one bit of `text` in the LevelDB table file that contains it. */
function flipIn(folder: string, text: string): void {
  const flipped = readdirSync(folder).filter((name) => {
    const bytes = readFileSync(join(folder, name))
    const at = bytes.indexOf(text)
    if (at !== -1) writeFileSync(join(folder, name), bytes.fill(bytes[at]! ^ 1, at, at + 1))
    return at !== -1
  })
  expect(flipped).toEqual([expect.stringMatching(/\.ldb$/)])
}

describe('a LevelState', () => {
  it('a LevelState never returns a wrong, missing or outdated value after a bit flips in a LevelDB table', {
    timeout: 2_000 * TRIALS,
  }, async () => {
    const directory = tempDirectory()
    const outcomes: string[] = []
    while (outcomes.length < TRIALS) {
      const words = [program('damage-flips.mjs'), directory, String(outcomes.length), String(TRIALS)]
      const { stdout, signal } = await promisify(execFile)(process.execPath, words).catch((error) =>
        error.signal ? error : Promise.reject(error),
      )
      outcomes.push(...stdout.split('\n').slice(0, -1), ...(signal ? ['crashed'] : []))
    }
    expect(outcomes.filter((outcome) => !['detected', 'refused', 'harmless', 'crashed'].includes(outcome))).toEqual([])
    expect(outcomes.filter((outcome) => outcome === 'detected').length).toBeGreaterThan(TRIALS / 3)
  })

  it('a LevelState verifies all its tables after five crashes in a row, in case a damaged table is crashing LevelDB', async () => {
    const driver = await Driver.open(new LevelState({ verifiedBytes: 0 }))
    const value = createHash('shake256', { outputLength: 15_000 }).digest('base64')
    await Promise.all(['a', 'b', 'c'].map((key) => driver.level().put(key, key + value)))
    await driver.commit()
    await driver.reopen()
    await driver.state.disk.close()
    flipIn(join(driver.folder, 'db-0'), `c${value}`)
    // Simulate a crash by copying the folder while the database is open.
    const afterCrash = async (folder: string) => {
      const copy = tempDirectory()
      cpSync(folder, copy, { recursive: true })
      return (await Driver.open(new LevelState({ verifiedBytes: 0 }), copy)).folder
    }
    for (let start = 0; start < 6; start++) await driver.reopen()
    let { folder } = driver
    for (let crash = 1; crash < 5; crash++) folder = await afterCrash(folder)
    const warning = once(process, 'warning')
    expect(await errorOf(afterCrash(folder))).toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(String(await warning)).toContain('verifies all its tables')
  })

  it.runIf(has('unixShell'))(
    'when file descriptors run out, a LevelState makes commits, commands and gets wait, and fails a range read instead of skipping a LevelDB table',
    async () => {
      const limited = [
        '-c',
        'ulimit -n 256; exec "$@"',
        'sh',
        process.execPath,
        program('descriptors.mjs'),
        tempDirectory(),
      ]
      const { stdout } = await promisify(execFile)('sh', limited)
      expect(JSON.parse(stdout)).toEqual({
        wasReopened: true,
        command: [524_288, true],
        get: [524_288, true],
        range: ['LEVEL_IO_ERROR', false],
        keys: 80,
      })
    },
  )
})

describe('a process of openCluster whose LevelState has a flipped bit', () => {
  it.each([
    ['at its start', {}],
    ['in a read', { verifiedBytes: 0 }],
  ])(
    'a cluster member detects a flipped bit in its LevelState %s, and recovers the data from the other members',
    { timeout: 240_000 },
    async (when, options: LevelStateOptions) => {
      const root = tempDirectory()
      const [a = '', b = '', c = ''] = await freeAddresses(3)
      const open = async (id: string) => {
        const node = { logger: consoleLogger('silent') }
        const cluster = await openCluster({
          id,
          members: { a, b, c },
          directory: root,
          node,
          states: { data: new LevelState(options) },
        })
        onTestFinished(() => cluster.node.stop({ transferMs: 0 }).then(() => cluster.close()))
        return { cluster, db: new ReplicatedLevel(cluster.state('data'), 'db', { timeoutMs: 90_000 }) }
      }
      const [first, , third] = await Promise.all([open('a'), open('b'), open('c')])
      // Use incompressible values, so that the test can find one in the table file.
      const entries = Array.from(
        { length: 200 },
        (_, at) =>
          [`k${at + 100}`, createHash('shake256', { outputLength: 150 }).update(`${at}`).digest('base64')] as const,
      )
      await first.db.batch(entries.map(([key, value]) => ({ type: 'put', key, value })))
      await third.db.get('k100')
      await third.cluster.node.stop()
      // Reopen the node, which makes LevelDB move the journal into a table.
      await (await open('c')).cluster.node.stop()
      flipIn(join(root, 'node-c', 'states', 'data', 'db-0'), entries[150]![1])
      if (when === 'in a read') {
        const { cluster, db } = await open('c')
        const fatal = new Promise((resolve) => cluster.node.on('fatal', resolve))
        expect(await errorOf(db.get('k250'))).toMatchObject({ code: 'LEVEL_CORRUPTION' })
        expect(await fatal).toMatchObject({ code: 'RAFT_CORRUPTION' })
        await cluster.node.stop()
      }
      const repaired = await open('c')
      await repaired.cluster.node.ready()
      expect(await repaired.db.iterator().all()).toEqual(entries)
      expect(existsSync(join(root, 'node-c.damaged-1'))).toBe(true)
    },
  )
})
