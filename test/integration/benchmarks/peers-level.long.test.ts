// Runs `npm run bench:peers -- --level` with few keys, on real processes. It doesn't assert on speed.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { packCheckouts } from '../../../benchmarks/src/cluster/packages.js'
import type { Report } from '../../../benchmarks/src/report/report.js'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const TIMEOUT_MS = 300_000

function node(args: readonly string[], env = process.env): Promise<{ readonly stdout: string }> {
  return promisify(execFile)(process.execPath, args, { cwd: ROOT, timeout: TIMEOUT_MS, env })
}

describe.runIf(has('linux'))('bench:peers --level', { timeout: TIMEOUT_MS }, () => {
  it('without Go, bench:peers --level skips etcd, measures every other load and removes its data', async () => {
    // Build the benchmarks here, because `npm test` doesn't.
    await node(['node_modules/typescript-native/bin/tsc', '-b', 'benchmarks'])
    // Packing needs npm and tar, which the PATH below hides together with Go.
    packCheckouts([], () => {})
    const directory = tempDirectory('helios-peers-level-')
    const short = ['--keys', '1000', '--seconds', '0.1', '--warm-up', '0.1', '--idle', '0', '--directory', directory]
    const { stdout } = await node(['benchmarks/peers.mjs', '--level', ...short], { ...process.env, PATH: directory })

    expect(stdout).toContain('skipped: etcd')
    const { tables } = JSON.parse(readFileSync(join(directory, 'peers-level.json'), 'utf8')) as Report
    const rates = tables.flatMap(({ columns, rows }) => rows.map((row) => row[columns.indexOf('operations/s')]))
    expect(rates.filter((rate) => Number(rate) > 0)).toHaveLength(24)
    expect(readdirSync(directory)).toEqual(['peers-level.json'])
  })
})
