// Moves one directory of `openCluster` between the previous release and this one. Its log is compacted, so a release
// that finds no snapshot can't use the directory.
import fs, { readdirSync, renameSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { THIS_BUILD } from '../../support/compared-cluster.js'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'
import { buildRelease, PREVIOUS_RELEASE, PREVIOUS_VERSION } from './release.mjs'

type Build = typeof THIS_BUILD

function loadPrevious(): Build {
  const load = createRequire(join(buildRelease(PREVIOUS_RELEASE).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

function deployment() {
  const directory = tempDirectory('helios-names-')
  const folder = join(directory, 'node-a', 'snapshots')
  const warnings: string[] = []
  const warn = (_: object, text: string) => void warnings.push(text)
  let runCount = 0
  /** Starts a release, checks the earlier runs' writes, and adds one that only a snapshot holds. */
  const run = async (build: Build, { takesSnapshot = true } = {}): Promise<void> => {
    const cluster = await build.openCluster({
      id: 'a',
      members: { a: 'a' },
      directory,
      transport: new build.MemoryNetwork().transport('a'),
      signals: false,
      node: {
        // As UPGRADING.md advises, this keeps a rollback possible after the upgrade.
        maxVersion: PREVIOUS_VERSION,
        snapshot: { trailingEntries: 0 },
        logger: { ...build.consoleLogger('silent'), warn },
      },
    })
    try {
      await cluster.sync()
      const map = cluster.map<number>('runs')
      expect(map.get('count') ?? 0).toBe(runCount)
      if (!takesSnapshot) return
      await map.set('count', ++runCount)
      const { lastIncludedIndex } = await cluster.node.takeSnapshot()
      await poll(() => cluster.node.status().firstIndex > lastIncludedIndex)
    } finally {
      await cluster.close()
    }
  }
  const pathsWith = (suffix: string) =>
    readdirSync(folder)
      .filter((name) => name.endsWith(suffix))
      .map((name) => join(folder, name))
  const updateJestSnapshots = (): void => {
    for (const path of pathsWith('.snap')) rmSync(path)
  }
  return { directory, warnings, run, pathsWith, updateJestSnapshots }
}

describe.runIf(has('gitHistory'))('snapshot files in the previous release and this one', { timeout: 180_000 }, () => {
  test('a directory with a compacted log keeps its data through rollbacks and upgrades', async () => {
    const previous = loadPrevious()
    const { directory, run, pathsWith } = deployment()
    for (const build of [THIS_BUILD, previous, previous, THIS_BUILD, previous, THIS_BUILD]) await run(build)
    expect([readdirSync(directory), pathsWith('').length]).toEqual([['node-a'], 2])
  })

  test('a snapshot of the previous release survives `jest -u` after one start, and rolls back after another', async () => {
    const previous = loadPrevious()
    const { directory, run, updateJestSnapshots } = deployment()
    await run(previous)
    await run(THIS_BUILD, { takesSnapshot: false })
    updateJestSnapshots()
    await run(THIS_BUILD, { takesSnapshot: false })
    await run(previous)
    expect(readdirSync(directory)).toEqual(['node-a'])
  })

  test('a node without hard links warns once, and rolls back after the rename that it advises', async () => {
    const previous = loadPrevious()
    const { directory, warnings, run, pathsWith } = deployment()
    withoutFileThreads()
    const refusal = Object.assign(new Error('not supported'), { code: 'ENOTSUP' })
    const link = vi.spyOn(fs, 'link').mockImplementation((_existing, _added, done) => done(refusal))
    onTestFinished(() => link.mockRestore())
    await run(THIS_BUILD)
    expect(warnings.filter((text) => text.includes('rename its .snapshot files to .snap'))).toHaveLength(1)

    for (const path of pathsWith('.snapshot')) renameSync(path, path.replace(/\.snapshot$/, '.snap'))
    await run(previous)
    await run(THIS_BUILD)
    expect(readdirSync(directory)).toEqual(['node-a'])
  })
})
