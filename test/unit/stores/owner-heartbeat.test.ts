// A directory shared by several machines has one owner at a time, whichever process pauses or crashes between any two
// steps (H85).
import { describe, expect, test } from 'vitest'
import { HEARTBEAT_MS, SILENCE_MS } from '../../../src/stores/files/directory-lock.js'
import { SEED } from '../../support/seed.js'
import { type Owner, SharedDirectory } from './shared-directory.js'

const FIRST_SEED = SEED * 1_000_000
const RUNS = Number(process.env.SIGN_RUNS ?? 150)
const MACHINES = 3

/** Starts, kills, stops and suspends processes for `endsAt` ms. */
async function injectFaults(directory: SharedDirectory, endsAt: number): Promise<void> {
  const { random } = directory
  while (directory.now < endsAt) {
    const living = directory.owners.filter(({ isDead }) => !isDead)
    const victim = living[random.integer(0, living.length - 1)]
    const what = random.integer(0, 10)
    if (victim === undefined || (what <= 3 && living.length < 4)) {
      directory.start(random.integer(1, MACHINES), random.next() < 0.4)
    } else if (what <= 4) victim.isDead = true
    else if (what <= 5) void victim.stop()
    else if (what <= 6) victim.setClock(random.integer(-60_000, 60_000))
    else if (what <= 7) directory.stall(random.integer(1, 2 * SILENCE_MS))
    else victim.pause(what === 8 ? 'sleeping machine' : 'stopped process', random.integer(1, 2 * SILENCE_MS))
    await directory.runUntil(directory.now + random.integer(0, SILENCE_MS))
  }
}

const owners = (directory: SharedDirectory): Owner[] =>
  directory.owners.filter(({ isDead, outcome }) => !isDead && outcome === 'owner')

describe('Claim', () => {
  test('under random faults, a shared directory never has two owners, and a new process can lock it once it has no owner', {
    tags: 'slow',
  }, async () => {
    let acknowledged = 0
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++) {
      const directory = new SharedDirectory(seed)
      await injectFaults(directory, 40_000)
      await directory.runUntil(directory.now + 4 * SILENCE_MS)
      const late = directory.owners.filter(({ overtaken }) => overtaken > 0)
      expect(late, `seed ${seed}: acknowledged over another's log`).toEqual([])
      const left = owners(directory)
      expect(left.length, `seed ${seed}: owners in the end`).toBeLessThanOrEqual(1)
      const next = directory.start(1)
      await directory.runUntil(directory.now + SILENCE_MS + 2 * HEARTBEAT_MS)
      expect(next.outcome, `seed ${seed}`).toBe(left.length === 1 ? 'refused' : 'owner')
      for (const owner of directory.owners) acknowledged += owner.acknowledged
    }
    expect(acknowledged).toBeGreaterThan(RUNS)
  })

  test('an owner keeps its directory lock and can write when every file operation is slow, as on an overloaded disk', async () => {
    const directory = new SharedDirectory(FIRST_SEED)
    directory.leastStepMs = 700
    const owner = directory.start(1)
    await directory.runUntil(60_000)
    expect(owner).toMatchObject({ outcome: 'owner', overtaken: 0 })
    expect(owner.acknowledged).toBeGreaterThan(10)
  })

  test('a live owner keeps its directory lock while other processes compete for it and the shared file system stalls', {
    tags: 'slow',
  }, async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS / 3; seed++) {
      const directory = new SharedDirectory(seed)
      const { random } = directory
      const owner = directory.start(1)
      await directory.runUntil(SILENCE_MS)
      while (directory.now < 40_000) {
        const other = directory.start(random.integer(1, MACHINES))
        if (random.next() < 0.5) directory.stall(random.integer(1, 3 * SILENCE_MS))
        if (random.next() < 0.3) owner.setClock(random.integer(-60_000, 60_000))
        await directory.runUntil(directory.now + random.integer(0, SILENCE_MS))
        if (random.next() < 0.3) other.isDead = true
        else if (random.next() < 0.3) other.pause('stopped process', random.integer(1, 3 * SILENCE_MS))
      }
      await directory.runUntil(directory.now + 4 * SILENCE_MS)
      expect(owner.outcome, `seed ${seed}`).toBe('owner')
      expect(owners(directory), `seed ${seed}`).toEqual([owner])
    }
  })

  test('exactly one of several processes that start concurrently on different machines gets the directory lock', {
    tags: 'slow',
  }, async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS / 3; seed++) {
      const directory = new SharedDirectory(seed)
      for (let machine = 1; machine <= MACHINES; machine++) directory.start(machine)
      await directory.runUntil(2 * HEARTBEAT_MS)
      expect(owners(directory), `seed ${seed}`).toHaveLength(1)
    }
  })

  test('after the owner of a directory lock is killed, the next process on the same machine gets the lock without waiting', async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS / 3; seed++) {
      const directory = new SharedDirectory(seed)
      const owner = directory.start(1)
      // Around the first heartbeat, so that some owners are killed between two steps of a renewal.
      await directory.runUntil(HEARTBEAT_MS + directory.random.integer(0, 400))
      expect(owner.outcome, `seed ${seed}`).toBe('owner')
      owner.isDead = true
      const next = directory.start(1)
      await directory.runUntil(directory.now + HEARTBEAT_MS)
      expect(next.outcome, `seed ${seed}`).toBe('owner')
    }
  })

  test('a process loses its directory lock when its heartbeat file is deleted', async () => {
    const directory = new SharedDirectory(FIRST_SEED)
    const owner = directory.start(1)
    await directory.runUntil(HEARTBEAT_MS)
    expect(owner.outcome).toBe('owner')
    directory.files.clear()
    await directory.runUntil(3 * HEARTBEAT_MS)
    expect(owner.outcome).toBe('lost')
  })
})
