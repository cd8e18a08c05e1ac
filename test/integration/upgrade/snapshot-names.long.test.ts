// Moves one directory of `openCluster` between the previous release and this one. Its log is compacted, so a release
// that finds no snapshot can't use the directory.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { THIS_BUILD } from '../../support/compared-cluster.js'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { buildRelease, PREVIOUS_RELEASE, PREVIOUS_VERSION } from './release.mjs'

type Build = typeof THIS_BUILD

function loadPrevious(): Build {
  const load = createRequire(join(buildRelease(PREVIOUS_RELEASE).folder, 'package.json'))
  return { ...load('./dist/index.js'), openCluster: load('./dist/cluster/index.js').openCluster }
}

function deployment() {
  const directory = tempDirectory('helios-names-')
  const folder = join(directory, 'node-a', 'snapshots')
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
        logger: build.consoleLogger('silent'),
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
  return { directory, run, pathsWith, updateJestSnapshots }
}

describe.runIf(has('gitHistory'))('snapshot files in the previous release and this one', { timeout: 180_000 }, () => {
  test('a directory with a compacted log keeps its data through rollbacks and upgrades', async () => {
    const previous = loadPrevious()
    const { directory, run, pathsWith } = deployment()
    for (const build of [THIS_BUILD, previous, previous, THIS_BUILD, previous, THIS_BUILD]) await run(build)
    expect([readdirSync(directory), pathsWith('').length]).toEqual([['node-a'], 1])
  })

  test('the previous release starts on a directory that has only a .snapshot file', async () => {
    const { directory, run, pathsWith } = deployment()
    await run(THIS_BUILD)
    expect(pathsWith('')).toEqual([expect.stringMatching(/\.snapshot$/)])

    await run(loadPrevious(), { takesSnapshot: false })
    expect(readdirSync(directory)).toEqual(['node-a'])
  })

  test('the previous release prefers a newer .snapshot file to a .snap file that it left behind', async () => {
    const previous = loadPrevious()
    const { directory, run, pathsWith } = deployment()
    await run(previous)
    const [stalePath] = pathsWith('.snap')
    const staleBytes = readFileSync(stalePath!)
    await run(THIS_BUILD)
    // As after a crash between the new snapshot and the removal of the old one.
    writeFileSync(stalePath!, staleBytes)

    await run(previous)
    await run(THIS_BUILD, { takesSnapshot: false })
    expect(readdirSync(directory)).toEqual(['node-a'])
  })

  test('a snapshot of the previous release survives `jest -u` after the upgrade, and rolls back', async () => {
    const previous = loadPrevious()
    const { directory, run, updateJestSnapshots } = deployment()
    await run(previous)
    await run(THIS_BUILD, { takesSnapshot: false })
    updateJestSnapshots()
    await run(THIS_BUILD, { takesSnapshot: false })
    await run(previous)
    expect(readdirSync(directory)).toEqual(['node-a'])
  })
})
