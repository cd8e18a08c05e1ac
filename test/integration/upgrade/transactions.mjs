// The scenarios of a state machine with transactions, under calls on all members: a release of the application with its
// rollback, and the move from `apply` on the previous release of the library.
import { BankCluster } from '../transactions/cluster.mjs'

/** Both releases lead while the cluster is mixed. Neither has a `version`. */
export async function releaseTransactions({ directory, store, secondsEach, onStep }) {
  const cluster = new BankCluster({ directory, store, program: 'first' })
  const { callers, processes } = cluster
  try {
    await cluster.bootstrap()
    for (const program of ['second', 'first']) {
      for (const [at, process] of processes.entries()) {
        // One restores a snapshot of the other release, and the others replay its entries.
        if (at === 0) await process.ask('takeSnapshot')
        await cluster.change(process, { program })
        for (const leader of [processes.at(-1), process]) await lead(cluster, leader, secondsEach / 2)
        onStep(`${process.id} runs the ${program} release: calls=${callers.acknowledged}`)
      }
      const isDeposit = ({ transaction, answer }) => transaction === 'deposit' && answer !== undefined
      if (program === 'second') await cluster.until('the new transaction', () => callers.calls.some(isDeposit))
    }
    const { figures, problems, journal } = await cluster.finish()
    if (!journal.some(({ fee }) => fee > 0)) problems.push('the changed code never ran')
    if (journal.at(-1).fee > 0) problems.push('the changed code ran after its rollback')
    return { figures, problems }
  } finally {
    cluster.end()
  }
}

/** Callers fall back to `propose` until `since` is in force. A last release then drops `apply`. */
export async function moveToTransactions({ directory, previous, store, secondsEach, onStep }) {
  const before = { program: 'commands', release: previous }
  const cluster = new BankCluster({ directory, store, ...before })
  const { callers, processes } = cluster
  const [first, second, last] = processes
  const change = async (process, code, description) => {
    await cluster.change(process, code)
    await lead(cluster, process, secondsEach)
    onStep(`${process.id} ${description}: ${JSON.stringify(callers.answers)}`)
  }
  try {
    await cluster.bootstrap()
    await change(first, { program: 'moving' }, 'has transactions')
    await cluster.until('a fallback to propose', () => callers.answers.fallback > 0)
    await first.ask('takeSnapshot')
    await change(first, before, 'is rolled back, on a snapshot of the working tree')
    for (const process of [first, second]) await change(process, { program: 'moving' }, 'has transactions')
    await installSnapshotOn(cluster, last)
    onStep(`${last.id}, on the previous release, has installed a snapshot of the working tree`)
    const tooEarly = callers.answers.transaction > 0 ? ['a transaction ran before every member had it'] : []

    await change(last, { program: 'moving' }, 'has transactions')
    await cluster.until('a transaction', () => callers.answers.transaction > 0)
    await last.kill()
    await cluster.start(last)
    onStep(`${last.id} was killed, and has replayed commands and batches`)
    await cluster.newAnswers()
    for (const process of processes) {
      // Without `apply`, it can't replay a command.
      await process.ask('takeSnapshot')
      await change(process, { program: 'moved' }, 'has no apply')
    }
    const { figures, problems } = await cluster.finish()
    return { figures: { ...figures, ...callers.answers }, problems: [...tooEarly, ...problems] }
  } finally {
    cluster.end()
  }
}

async function lead(cluster, process, seconds) {
  await cluster.transferLeadership(process)
  await cluster.pause(seconds * 1_000)
  await cluster.newAnswers()
}

/** Keeps a process down until the others have discarded the entries that it needs. */
async function installSnapshotOn(cluster, process) {
  await process.stop()
  const others = cluster.processes.filter((each) => each !== process)
  const statuses = () => Promise.all(others.map((each) => each.ask('status')))
  const lastIndex = Math.max(...(await statuses()).map((status) => status.lastIndex))
  await cluster.until('a compacted log', async () => {
    await cluster.newAnswers()
    for (const other of others) await other.ask('takeSnapshot')
    return (await statuses()).every(({ firstIndex }) => firstIndex > lastIndex + 1)
  })
  const installedCount = cluster.snapshots.leader
  await cluster.start(process)
  await cluster.until('an installed snapshot', () => cluster.snapshots.leader > installedCount)
}
