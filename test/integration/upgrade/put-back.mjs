// Copies the disk of a running process and later rolls it back to the copy (H131). Only one disk is rolled back at a
// time, and the other two nodes hold everything it loses; otherwise there would be two concurrent failures, which three
// nodes can't tolerate.
import { lstat, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { copyDirectory } from '../../tools/dist/crash/copied-directory.js'

/**
 * A new leader, or compaction past the node's acknowledged entries, would catch the node up without needing a repair.
 */
export const PUT_BACK_SETTINGS = { electionTimeoutMs: 3_000, snapshot: { everyEntries: 500, trailingEntries: 1_000 } }

/** Copies all files at a single point in time, like a VM snapshot. Returns the path of the copy. */
export async function copyDisk(process) {
  const { directory } = process
  const copy = `${directory}.copy`
  process.sigstop()
  // A thread finishes its system call before it stops, which may rename a file during the copy.
  for (let before, after = await listing(directory); before !== after;) {
    await rm(copy, { recursive: true, force: true })
    await copyDirectory(directory, copy)
    before = after
    after = await listing(directory)
  }
  process.sigcont()
  return copy
}

/**
 * Kills the victim and restarts it from the copy. Resolves when all three processes are running and have caught up.
 * @param alsoKilled - a process that stays down until the victim and the third process have committed a write together
 */
export async function putBack(cluster, { victim, copy, alsoKilled }) {
  await victim.kill()
  // Only the other two can commit this write, so afterwards both have every entry that the victim helped to commit.
  await cluster.newWrite()
  await rm(victim.directory, { recursive: true })
  await rename(copy, victim.directory)
  await alsoKilled?.kill()
  await cluster.start(victim)
  await cluster.newWrite()
  if (alsoKilled !== undefined) await cluster.start(alsoKilled)
  await cluster.compare()
}

async function listing(directory) {
  const describe = async (name) => `${name} ${(await lstat(join(directory, name)).catch(() => null))?.size}`
  const names = await readdir(directory, { recursive: true })
  return (await Promise.all(names.sort().map(describe))).join('\n')
}
