// Upgrades a program with a ReplicatedLevel whose state the previous release holds at format 1, because of `maxVersion`.
// The first upgraded process moves the state to format 2 without asking the others. So the previous release must apply
// and propose large writes in that format, and a rollback must still work.
import { fileURLToPath } from 'node:url'
import { Cluster } from './cluster.mjs'
import { nameOf, ROOT } from './release.mjs'
import { resultOfCluster } from './results.mjs'

const program = fileURLToPath(new URL('./level-node.mjs', import.meta.url))

export async function upgradeReplicatedLevel({ directory, previous, onStep }) {
  const cluster = new Cluster({ directory, release: previous, program, settings: { maxVersion: 1 } })
  const [a, b, c] = cluster.processes
  const problems = []
  const expect = (what, { found, wanted }) => {
    onStep(`${what}: ${found}`)
    if (found !== wanted) problems.push(`${what}: expected ${wanted}, but found ${found}`)
  }
  const largeKeys = []
  const writeLarge = async (process, wanted) => {
    const key = `large-${largeKeys.length}`
    const found = await process.ask('writeLarge', { key })
    if (found === 'stored') largeKeys.push(key)
    expect(`a large write through ${process.id}, on ${nameOf(process.args[0])}`, { found, wanted })
  }
  const changeAll = async (processes, release) => {
    for (const process of processes) {
      await cluster.change(process, release)
      await cluster.newWrite()
      const found = await process.ask('countLarge', { keys: largeKeys })
      expect(`large values that ${process.id} reads on ${nameOf(release)}`, { found, wanted: largeKeys.length })
    }
  }
  try {
    await cluster.bootstrap()
    await writeLarge(a, 'LEVEL_TOO_LARGE')
    await changeAll([a], ROOT)
    await cluster.until('format 2 on the previous release', async () => (await c.ask('format')) === 2)
    await writeLarge(a, 'stored')
    await writeLarge(c, 'stored')
    await changeAll([b, c], ROOT)
    await changeAll([c, b, a], previous)
    await writeLarge(a, 'stored')
    await cluster.finish()
    return resultOfCluster(cluster, problems)
  } finally {
    cluster.end()
  }
}
