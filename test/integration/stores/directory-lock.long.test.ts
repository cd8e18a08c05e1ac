// Two processes open the same log directory, on the built package: the second is refused, and a killed process leaves
// no stale lock (H85).
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

type Storage = 'wal' | 'level'

const built = (storage: Storage): string =>
  JSON.stringify(new URL(`../../../dist/stores/${storage}/index.js`, import.meta.url).href)

/**
 * Returns a program that opens the log `times` times, prints the result of the last attempt, and keeps the log open
 * until it exits.
 */
const program = (storage: Storage, times: number): string => `
  import cluster from 'node:cluster'
  const { ${storage}Storage: storage } = await import(${built(storage)})
  const [, , directory, place] = process.argv
  if (place === 'worker' && cluster.isPrimary) cluster.fork()
  else {
    let said = ''
    for (let time = 0; time < ${times}; time++) {
      const { logStore } = storage({ directory })
      said = await logStore.open().then(() => 'open', (error) => error.code + ' ' + error.message)
    }
    console.log(said)
  }
  setInterval(() => {}, 60_000)
`

const children: ChildProcess[] = []
let directory = ''

afterEach(async () => {
  for (const child of children.splice(0)) await end(child)
})

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const exit = once(child, 'exit')
  child.kill('SIGKILL')
  await exit
}

async function owner(
  storage: Storage = 'wal',
  { times = 1, place = 'process' }: { times?: number; place?: 'process' | 'worker' } = {},
): Promise<{ readonly child: ChildProcess; readonly said: string }> {
  const path = join(directory, 'owner.mjs')
  await writeFile(path, program(storage, times))
  const child = spawn(process.execPath, [path, join(directory, 'node'), place], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  children.push(child)
  const [said] = (await once(createInterface({ input: child.stdout }), 'line')) as [string]
  return { child, said }
}

beforeEach(() => {
  directory = tempDirectory('helios-lock-')
})

test("a second process gets RAFT_LOCKED with the owner's pid until the owner is killed, even while it is suspended", async () => {
  const first = await owner()
  expect(first.said).toBe('open')
  const refusal = new RegExp(`^RAFT_LOCKED .* in use by process ${first.child.pid}\\.`)
  expect((await owner()).said).toMatch(refusal)
  first.child.kill('SIGSTOP')
  expect((await owner()).said).toMatch(refusal)
  await end(first.child)
  expect((await owner()).said).toBe('open')
})

test('a process keeps its lock on a log directory after it tries to open that directory a second time and gets RAFT_LOCKED', async () => {
  const first = await owner('level', { times: 2 })
  expect(first.said).toMatch(/^RAFT_LOCKED /)
  expect((await owner('level')).said).toMatch(new RegExp(`^RAFT_LOCKED .* in use by process ${first.child.pid}\\.`))
})

test('a node:cluster worker locks the directory like any other process', async () => {
  expect((await owner('wal', { place: 'worker' })).said).toBe('open')
  expect((await owner('wal')).said).toMatch(/^RAFT_LOCKED /)
  expect((await owner('wal', { place: 'worker' })).said).toMatch(/^RAFT_LOCKED /)
})
