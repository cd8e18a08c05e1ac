// Tests the SQLite bank of examples/state-on-disk. If this Node.js lacks `node:sqlite`, the file reruns itself in a
// newer version.
import { execFile } from 'node:child_process'
import { isBuiltin } from 'node:module'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { testBank } from './bank-tests.js'

const NEWER_NODE = '22.23.3'
const inProject = (path: string) => new URL(`../../../${path}`, import.meta.url)

if (isBuiltin('node:sqlite')) {
  const { SqliteBank } = await import('../../../examples/state-on-disk/src/sqlite-bank.js')
  describe('the bank on SQLite', () => testBank('sqlite', () => new SqliteBank()))
} else {
  it(`the bank on SQLite passes its tests on Node ${NEWER_NODE}`, { timeout: 600_000 }, async ({ signal }) => {
    expect(process.versions.node, 'this version must have node:sqlite').not.toBe(NEWER_NODE)
    const { binaryOf } = (await import(inProject('scripts/compat/runtimes/binaries.mjs').href)) as {
      binaryOf(runtime: unknown): Promise<string>
    }
    const { nodeOf } = (await import(inProject('scripts/compat/runtimes/list.mjs').href)) as {
      nodeOf(version: string): unknown
    }
    const node = await binaryOf(nodeOf(NEWER_NODE))
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--project=long', fileURLToPath(import.meta.url)]
    const options = { cwd: inProject(''), env: { ...process.env, NO_COLOR: '1' }, signal }

    const { error, printed } = await new Promise<{ error: unknown; printed: string }>((resolve) =>
      execFile(node, args, options, (error, stdout, stderr) => resolve({ error, printed: stdout + stderr })),
    )

    expect(error, printed).toBeNull()
    expect(printed).toMatch(/Tests +\d\d+ passed/)
  })
}
