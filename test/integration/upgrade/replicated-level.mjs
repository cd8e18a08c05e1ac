// Upgrades a program with a ReplicatedLevel, and rolls it back. Large writes with an expiry go through either release,
// and both must read them all.
import { fileURLToPath } from 'node:url'
import { Cluster } from './cluster.mjs'
import { nameOf, ROOT } from './release.mjs'
import { resultOfCluster } from './results.mjs'

const program = fileURLToPath(new URL('./level-node.mjs', import.meta.url))

export async function upgradeReplicatedLevel({ directory, previous, onStep }) {
  const cluster = new Cluster({ directory, release: previous, program })
  const [a, b, c] = cluster.processes
  const problems = []
  const largeKeys = []
  const writeLarge = async (process) => {
    const key = `large-${largeKeys.length}`
    await process.ask('writeLarge', { key })
    largeKeys.push(key)
    onStep(`a large write through ${process.id}, on ${nameOf(process.args[0])}`)
  }
  const changeAll = async (processes, release) => {
    for (const process of processes) {
      await cluster.change(process, release)
      await cluster.newWrite()
      const count = await process.ask('countLarge', { keys: largeKeys })
      const step = `${process.id} reads ${count} of ${largeKeys.length} large values on ${nameOf(release)}`
      onStep(step)
      if (count !== largeKeys.length) problems.push(step)
    }
  }
  try {
    await cluster.bootstrap()
    await writeLarge(a)
    await changeAll([a], ROOT)
    await writeLarge(a)
    await writeLarge(c)
    await changeAll([b, c], ROOT)
    await changeAll([c, b, a], previous)
    await writeLarge(a)
    await cluster.finish()
    return resultOfCluster(cluster, problems)
  } finally {
    cluster.end()
  }
}
