// Runs `npm run bench -- large-state` with a few MiB, on real processes. It doesn't assert on speed or memory.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import type { Cell, Report } from '../../../benchmarks/src/report/report.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const COMPILER = 'node_modules/typescript-native/bin/tsc'
const TIMEOUT_MS = 300_000

function node(...args: readonly string[]): Promise<unknown> {
  return promisify(execFile)(process.execPath, args, { cwd: ROOT, timeout: TIMEOUT_MS })
}

function bench(directory: string, ...args: readonly string[]): Promise<unknown> {
  return node('benchmarks/main.mjs', 'large-state', '--idle', '0', '--directory', directory, ...args)
}

/** Returns the cells of the first table that has this column. */
function column({ tables }: Report, name: string): readonly (Cell | undefined)[] {
  const table = tables.find(({ columns }) => columns.includes(name))
  if (table === undefined) throw new Error(`no table has the column '${name}'`)
  return table.rows.map((row) => row[table.columns.indexOf(name)])
}

describe.runIf(has('linux'))('the large-state benchmark', { timeout: TIMEOUT_MS }, () => {
  // Build the benchmarks here, because `npm test` doesn't.
  beforeAll(() => node(COMPILER, '-b', 'benchmarks').then(() => {}), TIMEOUT_MS)

  it('the large-state benchmark measures a restart and a new follower, for both on-disk and in-memory state, and deletes its data afterwards', async () => {
    const directory = tempDirectory('helios-large-state-')
    await bench(directory, '--mib', '1,3', '--restarts', '1', '--rate', '0.1')

    const report = JSON.parse(readFileSync(join(directory, 'large-state.json'), 'utf8')) as Report
    expect(column(report, 'variant')).toEqual(['disk', 'disk', 'no-disk', 'no-disk'])
    expect(column(report, 'records verified')).toEqual([384, 384])
    for (const name of ['ratio', 'log to replay MiB', 'snapshots', 'anonymous MB', 'heap MB', 'folder MiB']) {
      for (const cell of column(report, name)) expect(cell, name).toBeGreaterThan(0)
    }
    expect(readdirSync(directory)).toEqual(['large-state.json'])
  })

  it('the large-state benchmark refuses a size that the disk has no space for', async () => {
    await expect(bench(tempDirectory('helios-large-state-'), '--mib', '100000000')).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining('use a lower --mib or another --directory'),
    })
  })
})
