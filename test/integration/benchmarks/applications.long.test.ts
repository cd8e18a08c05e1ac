// Runs the benchmarks of applications with small counts, on real processes, without asserting on their speed.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import type { Report, Table } from '../../../benchmarks/src/report/report.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const TIMEOUT_MS = 300_000

function node(...args: readonly string[]): Promise<unknown> {
  return promisify(execFile)(process.execPath, args, { cwd: ROOT, timeout: TIMEOUT_MS })
}

/** Runs a benchmark and returns its tables, after checking that it left only its result file behind. */
async function bench(name: string, flags: string, ...more: readonly string[]): Promise<readonly Table[]> {
  const directory = tempDirectory('helios-bench-')
  await node('benchmarks/main.mjs', name, '--idle', '0', '--directory', directory, ...flags.split(' '), ...more)
  expect(readdirSync(directory)).toEqual([`${name}.json`])
  return (JSON.parse(readFileSync(join(directory, `${name}.json`), 'utf8')) as Report).tables
}

/** Returns the labels of the rows in which every cell begins with a positive number. */
function measuredRows(table: Table | undefined): readonly unknown[] {
  const rows = table?.rows.filter(([, ...cells]) => cells.every((cell) => Number.parseFloat(String(cell)) > 0))
  return rows?.map(([label]) => label) ?? []
}

describe.runIf(has('linux'))('the benchmarks of applications', { timeout: TIMEOUT_MS }, () => {
  // Build the benchmarks here, because `npm test` doesn't.
  beforeAll(() => node('node_modules/typescript-native/bin/tsc', '-b', 'benchmarks').then(() => {}), TIMEOUT_MS)

  it('the queue benchmark reports results before and after warm-up, as ratios to the results of another checkout', async () => {
    const other = join(tempDirectory('helios-checkout-'), 'other')
    symlinkSync(ROOT, other)
    const [, ratios] = await bench('queue', '--systems queue1 --rows jobs --lone 10 --jobs 100 --checkouts', other)
    expect(ratios?.columns).toEqual(['', 'queue1 / queue1@other'])
    expect(measuredRows(ratios)).toEqual([
      'cold: jobs/s',
      'cold: CPU µs per job',
      'warm: jobs/s',
      'warm: CPU µs per job',
    ])
  })

  it('the web benchmark measures session requests before warm-up, after warm-up, with read-only sessions and with three clients', async () => {
    const [figures] = await bench('web', '--systems helios --rows sessions --requests 200')
    const rows = ['cold session', 'warm session', 'warm session without saves', 'warm session, 3 clients']
    expect(measuredRows(figures)).toEqual(expect.arrayContaining(rows.map((row) => `${row}: CPU µs per request`)))
  })

  it("the learner benchmark reports the leader's CPU time with and without learners", async () => {
    const flags = '--learners 0,1 --proposers 64 --rounds 3 --seconds 0.1 --warm-up 0 --lone 5'
    const [, ratios] = await bench('learners', flags)
    expect(ratios?.rows.map((row) => row.slice(0, 3))).toEqual([
      ['helios', 64, 0],
      ['helios', 64, 1],
    ])
    for (const row of ratios?.rows ?? []) expect(row[4]).toBeGreaterThan(0)
  })

  it.each([
    ['thread-pool', '--hashes 1', 'hashes on all: p50 ÷ p50 without hashes'],
    ['large-commands', '--mib 9', 'longest turn in the other processes, ms'],
  ])('the %s benchmark with %s measures "%s"', async (name, flags, row) => {
    const [figures] = await bench(name, `${flags} --rounds 3 --seconds 0.1 --warm-up 0`)
    expect(measuredRows(figures)).toContain(row)
  })

  it('a benchmark refuses to compare against a checkout that is not built', async () => {
    await expect(
      bench('queue', '--systems queue1 --checkouts', tempDirectory('helios-checkout-')),
    ).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('run `npm run build` there'),
    })
  })
})
