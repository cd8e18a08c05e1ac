// LevelDB has no binary for some platforms, such as Windows on Arm. Only opening a LevelDB may fail there.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const COMMONJS = join(ROOT, 'dist', 'commonjs')

/** Runs a program for which LevelDB's loader finds no binary. Resolves to its output. */
async function runWithoutBinary(program: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, npm_config_arch: 'none', PREBUILDS_ONLY: '1' }
  const all = ['--input-type=module', '-e', program, ...args]
  return (await promisify(execFile)(process.execPath, all, { cwd: ROOT, env })).stdout
}

test("the entry points, the commands and Atlas KV's storage load without LevelDB's binary", {
  tags: 'slow',
}, async () => {
  const modules = [
    ...['testing', 'level', 'abstract-level', 'cluster'].flatMap((name) => [
      `helios-raft/${name}`,
      `./dist/commonjs/${name}.cjs`,
    ]),
    ...['inspect', 'verify', 'dump', 'restore', 'recover', 'export'].map((name) => `./dist/cli/offline/${name}.js`),
    './examples/atlas-kv/dist/node/storage.js',
  ]
  expect(await runWithoutBinary('for (const name of process.argv.slice(1)) await import(name)', ...modules)).toBe('')
})

test("a LevelDB log without LevelDB's binary fails with advice, and creates nothing", { tags: 'slow' }, async () => {
  const directory = tempDirectory()
  const program = `
    import { levelStorage } from 'helios-raft/level'
    await levelStorage({ directory: process.argv[1] }).logStore.open().catch((error) => console.log(error.code, error.message))`
  expect(await runWithoutBinary(program, directory)).toMatch(/^RAFT_STORAGE LevelDB can't be loaded: .*walStorage/)
  expect(readdirSync(directory)).toEqual([])
})

test("a LevelState without LevelDB's binary fails the start, and is not taken for damaged", {
  tags: 'slow',
}, async () => {
  const program = `
    import { MemoryNetwork } from 'helios-raft'
    import { LevelState } from 'helios-raft/abstract-level'
    import { openCluster } from 'helios-raft/cluster'
    const transport = new MemoryNetwork().transport('a')
    await openCluster({ id: 'a', directory: process.argv[1], transport, states: { data: new LevelState() } })
      .catch((error) => console.log(error.code, error.message))`
  expect(await runWithoutBinary(program, tempDirectory())).toMatch(/^RAFT_STORAGE .*LevelDB can't be loaded/m)
})

test('the CommonJS build loads LevelDB with require, because Jest refuses import()', () => {
  const code = readdirSync(COMMONJS).map((name) => readFileSync(join(COMMONJS, name), 'utf8'))
  expect(code.join('').match(/import\("[^"]*level[^"]*"\)|require\("level"\)/g)).toEqual(['require("level")'])
})

test('the error for a process that may load no addons names the flags that forbid them', { tags: 'slow' }, async () => {
  const program = `
    import { levelStorage } from 'helios-raft/level'
    await levelStorage({ directory: process.argv[1] }).logStore.open().catch((error) => console.log(error.message))`
  const all = ['--no-addons', '--input-type=module', '-e', program, tempDirectory()]
  const { stdout } = await promisify(execFile)(process.execPath, all, { cwd: ROOT })
  expect(stdout).toContain('without --permission and --no-addons')
})
