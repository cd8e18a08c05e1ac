// Upgrades a program with a ReplicatedLevel. Its state keeps format 1, so that a rollback works, while a member runs the
// earlier release or has `maxVersion`. Afterwards it moves to format 2, which the earlier release refuses. If the
// earlier release has format 2 already, large writes and rollbacks must work throughout.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { poll } from '../../support/poll.mjs'
import { Cluster } from './cluster.mjs'
import { ROOT } from './release.mjs'

const program = fileURLToPath(new URL('./level-node.mjs', import.meta.url))

export async function upgradeLevelFormat({ directory, earlier, onStep = () => {} }) {
  const cluster = new Cluster({ directory, release: earlier, program })
  const [a, b, c] = cluster.processes
  const problems = []
  const expect = (what, found, wanted) => {
    onStep(`${what}: ${found}`)
    if (found !== wanted) problems.push(`${what}: expected ${wanted}, but found ${found}`)
  }
  const change = async (process, release, settings) => {
    await process.stop()
    process.args = [release]
    await cluster.start(process, settings)
    await cluster.newWrite()
  }
  const awaitFormat2 = () =>
    poll(async () => (await b.ask('format')) === 2, { description: 'format 2', timeoutMs: 60_000 })
  const hasFormat2 = ['channels', 'versions'].some((folder) =>
    existsSync(join(earlier, 'dist/node', folder, 'format-poll.js')),
  )
  const whileHeld = hasFormat2 ? 'stored' : 'LEVEL_TOO_LARGE'
  try {
    await cluster.bootstrap()
    if (hasFormat2) await awaitFormat2()
    for (const process of [a, b]) await change(process, ROOT)
    expect('a large write while c runs the earlier release', await a.ask('writeLarge'), whileHeld)
    await change(c, ROOT, { maxVersion: 1 })
    expect('a large write while c has maxVersion', await a.ask('writeLarge'), whileHeld)
    for (const process of [a, b, c]) await change(process, earlier)
    await cluster.compare()
    for (const process of [c, b, a]) await change(process, ROOT)
    await awaitFormat2()
    expect('a large write after the upgrade', await a.ask('writeLarge'), 'stored')
    await c.ask('hasLarge')
    const refusal = await change(c, earlier).catch(({ code }) => code)
    expect('the earlier release on format 2', refusal, hasFormat2 ? undefined : 'RAFT_VERSION')
    await c.kill()
    c.args = [ROOT]
    await cluster.start(c)
    expect("the large value, on today's release again", await c.ask('hasLarge'), true)
    await cluster.finish()
    const { writes, lost, doubled } = cluster
    return { writes, lost, doubled, problems }
  } finally {
    cluster.end()
  }
}
