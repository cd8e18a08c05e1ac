// The lock that serializes installs and builds in a checkout: a directory with one file, which holds its owner's pid.
// It is moved into place by a rename, which fails while another owner's file is there. No two owners' files have the
// same name, so a process that clears a dead owner's lock can never remove that of its successor.
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmdirSync, unlinkSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'

const POLL_MS = 100
/** Far longer than an install and a full build. The owner may hang, or its pid may belong to another program by now. */
const WAIT_MAX_MS = 15 * 60_000
/** How a call fails when another process holds the lock, or changes it at that moment. The last two are Windows's. */
const CONTENTION_CODES = ['ENOTEMPTY', 'EEXIST', 'ENOENT', 'EPERM', 'EBUSY']
const REMOVAL = { recursive: true, force: true, maxRetries: 5 }

/**
 * Resolves with a function that releases the lock. Rejects after `waitMs`, or when `signal` aborts: a running process
 * never loses its lock. `onWait` is called with a message, once for each owner that is waited for.
 */
export async function acquireLock(lock, { signal, onWait, waitMs = WAIT_MAX_MS }) {
  const deadline = performance.now() + waitMs
  const ownFile = randomUUID()
  const candidate = mkdtempSync(`${lock}-`)
  let reportedOwner
  try {
    writeFileSync(join(candidate, ownFile), String(process.pid))
    for (;;) {
      const pid = await clearUnlessOwned(lock).catch(ignoreContention)
      if (succeeds(() => renameSync(candidate, lock))) return () => release(lock, ownFile)
      const owner = pid === undefined ? 'another process' : `process ${pid}`
      const advice = `If no install or build is running, delete ${lock}`
      if (performance.now() >= deadline) throw new Error(`gave up on ${owner} after ${waitMs / 1000} s. ${advice}`)
      if (owner !== reportedOwner) onWait(`waiting for ${owner}, which installs or builds. ${advice}`)
      reportedOwner = owner
      await wait(POLL_MS, undefined, { signal })
    }
  } catch (error) {
    await rm(candidate, REMOVAL)
    throw error
  }
}

/** Resolves with the pid of the lock's owner if that is running, and otherwise removes the lock. */
async function clearUnlessOwned(lock) {
  for (const entry of readdirSync(lock, { withFileTypes: true })) {
    const path = join(lock, entry.name)
    const pid = entry.isFile() ? Number(readFileSync(path, 'utf8')) : Number.NaN
    if (isAnotherProcess(pid)) return pid
    await rm(path, REMOVAL)
  }
  // Windows doesn't rename onto an empty directory.
  rmdirSync(lock)
  return undefined
}

function isAnotherProcess(pid) {
  // A power cut can leave the file empty, and a restarted container gives out the same pids again.
  if (!(pid > 0) || pid === process.pid) return false
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return error.code === 'EPERM'
  }
}

function release(lock, ownFile) {
  try {
    unlinkSync(join(lock, ownFile))
  } catch (error) {
    if (error.code !== 'ENOENT') throw error
  }
  // The lock is free by now, and may have its next owner.
  succeeds(() => rmdirSync(lock))
}

function succeeds(action) {
  try {
    action()
    return true
  } catch (error) {
    ignoreContention(error)
    return false
  }
}

function ignoreContention(error) {
  if (!CONTENTION_CODES.includes(error.code)) throw error
}
