// Upgrades a cluster under load to a program whose state machine is on disk, and rolls it back. The earlier release
// can't read a checkpoint (a snapshot that omits the states on disk), so each node is rolled back by wiping its folder
// and joining again.
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { poll } from '../../support/poll.mjs'
import { AppProcesses } from '../cluster/deployments/fleet.mjs'
import { NodeProcess } from '../support/node-process.mjs'
import { Cluster } from './cluster.mjs'
import { changesBy } from './folder-contents.mjs'
import { ROOT } from './release.mjs'

/**
 * Only processes of the current release keep their state on disk. The log is kept short, so that a lagging node needs a
 * snapshot.
 */
const SETTINGS = { diskRelease: ROOT, snapshot: { everyEntries: 200, trailingEntries: 100 } }
const PATIENCE_MS = 60_000
/** An upper bound on the number of entries that a stopped node's log can have beyond the other nodes' logs. */
const IN_FLIGHT_ENTRIES = 50
/** A member of `openCluster` that lost its disk is replaced after this time. */
const ALIVE_MS = 4_000

/**
 * Returns whether a release supports on-disk state machines.
 * @param {string} release - the folder of a built release
 */
export function hasStatesOnDisk(release) {
  // Earlier releases call the folder `disks`.
  return ['states-on-disk', 'disks'].some((folder) => existsSync(join(release, 'dist/node', folder)))
}

/**
 * Runs the upgrade to an on-disk state machine, and returns its statistics and a description of each problem found.
 * @param {{ directory: string, earlier: string, onStep?: (step: string) => void }} options
 */
export async function upgradeToDisk({ directory, earlier, onStep = () => {} }) {
  const cluster = new Cluster({ directory, release: earlier, settings: SETTINGS })
  const [a, b, c] = cluster.processes
  const problems = []
  const step = async (description, work) => {
    problems.push(...((await work()) ?? []))
    await cluster.newWrite()
    await cluster.compare()
    onStep(description)
  }
  const upgrade = (process) => step(`${process.id} keeps its state on disk`, () => giveDisk(cluster, process))
  try {
    await cluster.bootstrap()
    await upgrade(a)
    await step('a received a snapshot from the earlier release', () => sendSnapshot(cluster, a))
    await upgrade(b)
    await step("c received a snapshot from today's release", () => sendSnapshot(cluster, c))
    await upgrade(c)
    await step('the earlier release restored a backup of a', () => restoreBackup(cluster, { directory, earlier }))
    await step('the earlier release refused the folder of c', () => startOnCheckpoint(cluster, c, earlier))
    for (const process of [c, b, a]) {
      await step(`${process.id} was wiped, and runs the earlier release`, () => rejoin(cluster, process, earlier))
    }
    await cluster.finish()
    const { writes, lost, doubled, wrongResults } = cluster
    return { writes, lost, doubled, wrongResults, problems }
  } finally {
    cluster.end()
  }
}

/**
 * Like `upgradeToDisk`, for `openCluster({ states })`. `lost` counts the acknowledged writes that weren't applied
 * exactly once.
 * @param {{ directory: string, earlier: string, onStep?: (step: string) => void }} options
 */
export async function upgradeStatesToDisk({ directory, earlier, onStep = () => {} }) {
  // Set `maxVersion` to keep the built-in and the application's state machine at version 1, because the test rolls back
  // after all members are upgraded.
  const fleet = new AppProcesses(directory, { ...SETTINGS, aliveMs: ALIVE_MS, maxVersion: 3 })
  const problems = []
  let lost = 0
  const step = async (description, work) => {
    await work()
    await fleet.until('three voters', ({ voters }) => voters.length === 3)
    lost = Math.max(lost, await fleet.lost())
    onStep(description)
  }
  try {
    await fleet.bootstrap(['a', 'b', 'c'], { release: earlier })
    for (const id of fleet.running) {
      await step(`${id} keeps its state on disk`, async () => {
        await fleet.newWrite()
        await fleet.ask(id, 'takeSnapshot')
        await fleet.close(id)
        await fleet.start(id, { release: ROOT })
      })
    }
    for (const id of fleet.running) {
      await step(`${id} was refused by the earlier release, and runs it after a wipe`, async () => {
        await fleet.makeLeader(fleet.running.find((other) => other !== id))
        await fleet.newWrite()
        await fleet.ask(id, 'takeSnapshot')
        await fleet.close(id)
        const start = () => fleet.start(id, { release: earlier })
        problems.push(...(await checkRefusal(join(directory, id, `node-${id}`), start, () => fleet.kill(id))))
        fleet.loseDisk(id)
        await start()
      })
    }
    return { writes: fleet.writes, lost, problems: [...problems, ...fleet.refusals] }
  } finally {
    fleet.end()
  }
}

/**
 * Restarts a process twice with an on-disk state: first to restore the earlier release's snapshot, then to reopen the
 * state from disk.
 */
async function giveDisk(cluster, process) {
  for (let starts = 0; starts < 2; starts++) {
    await cluster.newWrite()
    await process.ask('takeSnapshot')
    await cluster.change(process, ROOT)
  }
  const { statesOnDisk } = await process.ask('status')
  return statesOnDisk?.[0].committedIndex > 0 ? [] : [`${process.id} has committed no state on disk`]
}

/** Forces a snapshot transfer, by keeping a process down until the others have compacted entries that it lacks. */
async function sendSnapshot(cluster, receiver) {
  await receiver.stop()
  const others = cluster.processes.filter((each) => each !== receiver)
  const statuses = await Promise.all(others.map((each) => each.ask('status')))
  const goal = Math.max(...statuses.map(({ lastIndex }) => lastIndex)) + IN_FLIGHT_ENTRIES
  for (const process of others) {
    const isCompacted = async () => {
      await process.ask('takeSnapshot')
      return (await process.ask('status')).firstIndex > goal
    }
    await poll(isCompacted, {
      description: `${process.id} to compact its log`,
      timeoutMs: PATIENCE_MS,
      intervalMs: 100,
    })
  }
  await cluster.start(receiver)
}

/** Restores a backup as a separate cluster, and checks that it has the writes as of some moment during the backup. */
async function restoreBackup(cluster, { directory, earlier }) {
  const [source] = cluster.processes
  const file = join(directory, 'backup')
  const least = cluster.acknowledged
  await source.ask('backUp', { file })
  const most = cluster.acknowledged
  const restored = new NodeProcess({ id: 'restored', directory, program: source.program, args: [earlier] })
  try {
    await restored.listen()
    const { id, address } = restored
    await restored.ask('restoreBackup', { file, directory: restored.directory, member: { id, address } })
    await restored.run({})
    const problems = []
    for (const [client, count] of least) {
      const found = await restored.ask('read', { id: client, timeoutMs: PATIENCE_MS })
      if (found < count || found > most.get(client) + 1) {
        problems.push(`the backup has ${found} writes of ${client}, who had ${count} to ${most.get(client)}`)
      }
    }
    return problems
  } finally {
    await restored.kill()
  }
}

/**
 * Checks that the earlier release refuses to start on a folder with a checkpoint, and then starts the current release
 * on that folder again.
 */
async function startOnCheckpoint(cluster, process, earlier) {
  // Move leadership away first, because a leader might be sending a full snapshot, which the earlier release could
  // read.
  await cluster.makeLeader(cluster.processes.find((each) => each !== process))
  await cluster.newWrite()
  await process.ask('takeSnapshot')
  await process.stop()
  process.args = [earlier]
  const problems = await checkRefusal(
    process.directory,
    () => cluster.start(process),
    () => process.kill(),
  )
  process.args = [ROOT]
  await cluster.start(process)
  return problems
}

/**
 * Checks that `start` fails with RAFT_VERSION and leaves the folder unchanged. Returns a description of each violation.
 */
async function checkRefusal(folder, start, kill) {
  let failure = null
  const changed = await changesBy(folder, async () => {
    await start().catch((error) => (failure = error))
    await kill()
  })
  const problems = changed.map((name) => `the earlier release has changed ${name}`)
  if (failure?.code === 'RAFT_VERSION') return problems
  return [
    `the earlier release didn't refuse a checkpoint with RAFT_VERSION: ${failure?.message ?? 'it started'}`,
    ...problems,
  ]
}

async function rejoin(cluster, process, earlier) {
  await process.stop()
  await rm(process.directory, { recursive: true })
  const other = cluster.processes.find((each) => each !== process)
  // Retry the removal, because an election may interrupt it.
  const remove = () => other.ask('removeMember', { id: process.id }).then(() => true)
  await poll(remove, { description: `the removal of ${process.id}`, timeoutMs: PATIENCE_MS, intervalMs: 100 })
  process.args = [earlier]
  await cluster.start(process, { bootstrap: undefined, join: other.address })
  const isVoter = async () => (await process.ask('status')).suffrage === 'voter'
  await poll(isVoter, { description: `a vote for ${process.id}`, timeoutMs: PATIENCE_MS })
}
