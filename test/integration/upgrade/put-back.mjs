// The disk of one process is copied while it runs, and put back later (H131). It is always the only such disk, and the two other nodes
// hold all that it forgets: otherwise these would be two failures at once, which three nodes don't survive.
import { lstat, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { copyDirectory } from '../../tools/dist/crash/copied-directory.js'

/** A new leader, or a log that is cut past what the node had acknowledged, would bring it back without any repair. */
export const PUT_BACK_SETTINGS = { electionTimeoutMs: 3_000, snapshot: { everyEntries: 500, trailingEntries: 1_000 } }

/** All files at one moment, as a snapshot of a virtual machine has them. Returns where the copy lies. */
export async function copyDisk(process) {
  const { directory } = process
  const copy = `${directory}.copy`
  process.sigstop()
  // A thread finishes its system call before it stops, and that may rename a file under the copy.
  for (let before, after = await listing(directory); before !== after; ) {
    await rm(copy, { recursive: true, force: true })
    await copyDirectory(directory, copy)
    ;[before, after] = [after, await listing(directory)]
  }
  process.sigcont()
  return copy
}

/**
 * Kills the victim and starts it on the copy. Resolves when all three run and have caught up.
 * @param alsoKilled - a process that stays dead until the victim and the third one have written together
 */
export async function putBack(cluster, { victim, copy, alsoKilled }) {
  await victim.kill()
  // Only the two others can commit this one, so then both have every entry that the victim helped to commit.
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
