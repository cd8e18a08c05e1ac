// The order and the workers of a run above the quick size.
import { spawnSync } from 'node:child_process'
import { copyFileSync, realpathSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const inProject = (path: string) => new URL(`../../../${path}`, import.meta.url)

it('the longest recorded test files start first, whatever their project, and the others follow by project', async () => {
  const { LongestFirstSequencer } = await import(inProject('scripts/test/test-groups.mjs').href)
  const { readDurations } = await import(inProject('scripts/test/durations.mjs').href)
  const recorded = Object.entries<number>(readDurations()).sort(([, one], [, other]) => other - one)
  const [longest] = recorded[0]!
  const [shortest] = recorded.at(-1)!
  const projectOf = (name: string) => ({ name, config: { root: '/root', sequence: { groupOrder: 0 } } })
  const files = [
    ['b', 'test/unit/one.test.ts'],
    ['a', shortest],
    ['a', 'test/unit/two.test.ts'],
    ['c', longest],
  ].map(([name, path]) => ({ project: projectOf(name!), moduleId: `/root/${path}`, path }))
  const cache = { getFileTestResults: () => undefined, getFileStats: () => undefined }
  const sorted: typeof files = await new LongestFirstSequencer({ cache, config: { root: '/root' } }).sort(files)
  expect(sorted.map(({ path }) => path)).toEqual([longest, shortest, 'test/unit/two.test.ts', 'test/unit/one.test.ts'])
})

it('the pool for another Node.js runs test files on that program, and reuses its worker', () => {
  const tree = realpathSync(tempDirectory())
  const program = join(tree, basename(process.execPath))
  copyFileSync(process.execPath, program)
  const config = `import { otherNodePool } from ${JSON.stringify(fileURLToPath(inProject('scripts/test/other-node-pool.mjs')))}
    export default { test: { globals: true, isolate: false, maxWorkers: 2, pool: otherNodePool(${JSON.stringify(program)}) } }`
  writeFileSync(join(tree, 'vitest.config.mjs'), config)
  for (const name of ['a', 'b', 'c']) {
    writeFileSync(
      join(tree, `${name}.test.js`),
      "test('prints', () => console.log(`worker ${process.pid} ${process.execPath}`))",
    )
  }
  const vitest = fileURLToPath(inProject('node_modules/vitest/vitest.mjs'))
  const { stdout } = spawnSync(process.execPath, [vitest, 'run', '--reporter=default'], { cwd: tree, encoding: 'utf8' })
  const workers = [...stdout.matchAll(/worker (\d+) (.+)/g)]
  expect(workers.map(([, , path]) => path)).toEqual([program, program, program])
  expect(new Set(workers.map(([, pid]) => pid)).size).toBe(2)
})
