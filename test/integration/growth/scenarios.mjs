// A service changes and grows on three processes, while clients write through all of them.
import { fileURLToPath } from 'node:url'
import { poll } from '../../support/poll.mjs'
import { Cluster } from '../upgrade/cluster.mjs'

const program = fileURLToPath(new URL('./node.mjs', import.meta.url))

export async function serviceLife({ directory }) {
  // A short log, so that a restarted process gets a snapshot from the other release.
  const settings = { snapshot: { everyEntries: 100, trailingEntries: 0 } }
  const cluster = new Cluster({ directory, program, settings, release: 'plain' })
  const [a, b, c] = cluster.processes
  const codeOf = (call) => call.then(() => 'accepted').catch(({ code }) => code)
  const early = {}
  try {
    await cluster.bootstrap()
    await deploy(cluster, { from: 'plain', to: 'changedRule', version: 2 }, async () => {
      early.bonus = (await b.ask('summary')).bonus
    })
    await deploy(cluster, { from: 'changedRule', to: 'secondPart', version: 3 }, async () => {
      early.note = await codeOf(b.ask('note', { text: 'early' }))
    })
    await a.ask('note', { text: 'before the move' })
    await deploy(cluster, { from: 'secondPart', to: 'onDisk', version: 4 }, async () => {
      early.move = await codeOf(b.ask('move'))
    })
    await a.ask('move')
    await b.ask('note', { text: 'after the move' })
    await cluster.newWrite()
    await c.kill()
    await cluster.start(c)
    await cluster.finish()
    return { ...(await outcomeOf(cluster, {})), early }
  } finally {
    cluster.end()
  }
}

/** Runs the recipe of examples/state-on-disk on `filled` pages, and kills the process that moves them half-way. */
export async function recipe({ directory, filled }) {
  const from = 'recipeBefore'
  const to = 'recipeAfter'
  const cluster = new Cluster({ directory, program, release: from })
  const [a, b] = cluster.processes
  try {
    await cluster.bootstrap()
    await a.ask('fill', { count: filled })
    await deploy(cluster, { from, to, version: 2 })
    const interruption = await a.ask('move', { maxCommands: filled / 500 }).catch(({ message }) => message)
    await a.kill()
    await cluster.start(a)
    const mostPages = await b.ask('move')
    await cluster.finish()
    return { ...(await outcomeOf(cluster, { filled })), interruption, mostPages }
  } finally {
    cluster.end()
  }
}

/** Deploys a release to two processes, calls `midway`, rolls one back, and then completes the deployment. */
async function deploy(cluster, { from, to, version }, midway = async () => {}) {
  const [a, b, c] = cluster.processes
  const change = async (process, release, leader) => {
    await cluster.transferLeadership(leader)
    await cluster.change(process, release)
    await cluster.newWrite()
  }
  // Each release leads the other one in turn.
  await change(a, to, c)
  await change(b, to, a)
  await midway()
  await change(a, from, b)
  await cluster.compare()
  for (const process of [a, c]) await change(process, to, process)
  const hasRisen = async (process) => (await process.ask('status')).version === version
  for (const process of [a, b, c]) await poll(() => hasRisen(process), { retryOnError: false })
  await cluster.newWrite()
  await cluster.compare()
}

async function outcomeOf({ processes, writes, lost, doubled, wrongResults, longestGapMs }, query) {
  const summaries = await Promise.all(processes.map((each) => each.ask('summary', query)))
  return { writes, lost, doubled, wrongResults, longestGapMs, summaries }
}
