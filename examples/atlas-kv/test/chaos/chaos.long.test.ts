// A run of `npm run chaos` finds a cluster that is wrong on purpose, and leaves nothing behind but what tells why.
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
const COMMAND = [
  'scripts/ensure.mjs',
  '--build=examples/atlas-kv/test/chaos',
  'node',
  'examples/atlas-kv/test/chaos/dist/chaos-main.js',
  '--seed=6',
  '--fault=partition',
]

function run(...args: readonly string[]): Promise<{ readonly code: number; readonly output: string }> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [...COMMAND, ...args], { cwd: ROOT }, (_error, output) => {
      resolve({ code: child.exitCode ?? -1, output })
    })
  })
}

test('reads of followers that pass for linearizable are found, and the histories kept', {
  timeout: 300_000,
}, async () => {
  const { code, output } = await run('--break=local-reads')
  expect(output).toMatch(/is not linearizable/)
  expect(output).toMatch(/^availability=.* linearizable=no,\d+ /m)
  expect(code).toBe(1)
  const [, directory = ''] = /histories, logs and data are in (.+)$/m.exec(output) ?? []
  expect(existsSync(directory)).toBe(true)
  expect(readdirSync(join(directory, 'histories'))).toContain('round-1.ndjson')
  expect(readdirSync(join(directory, 'data/node-1'))).toContain('raft')
  rmSync(directory, { recursive: true })
})
