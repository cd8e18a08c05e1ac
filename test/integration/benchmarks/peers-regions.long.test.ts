// Runs `npm run bench:peers -- --regions` with short links and loads, on real processes. It doesn't assert on speed.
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

describe.runIf(has('linux'))('bench:peers --regions', { timeout: TIMEOUT_MS }, () => {
  it('without Go, bench:peers --regions skips etcd, measures every other load and removes its data', async () => {
    // Build the benchmarks here, because `npm test` doesn't.
    await node(['node_modules/typescript-native/bin/tsc', '-b', 'benchmarks'])
    // Packing needs npm and tar, which the PATH below hides together with Go.
    packCheckouts([], () => {})
    const directory = tempDirectory('helios-peers-regions-')
    const short = ['--round-trips', '1,3,2', '--seconds', '0.1', '--warm-up', '0.1', '--idle', '0']
    const args = ['benchmarks/peers.mjs', '--regions', ...short, '--directory', directory]
    const { stdout } = await node(args, { ...process.env, PATH: directory })

    expect(stdout).toContain('skipped: etcd')
    const { tables } = JSON.parse(readFileSync(join(directory, 'peers-regions.json'), 'utf8')) as Report
    const column = (name: string) =>
      tables.flatMap(({ columns, rows }) => rows.flatMap((row) => row[columns.indexOf(name)] ?? []))
    expect(column('minimum ms')).toEqual([1, 1, 2, 2, 4, 4])
    // Three links, and a write and a read of two systems on three members.
    expect(column('p50 ms').filter((ms) => Number(ms) > 0)).toHaveLength(15)
    expect(column('writes/s').filter((rate) => Number(rate) > 0)).toHaveLength(12)
    expect(readdirSync(directory)).toEqual(['peers-regions.json'])
  })
})
