// Three processes and one lock. The first holder stalls, the second gets the lock, and the first one's late write is refused because of its
// token. Exits with 1 if that write is accepted.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Storage, type Write } from './storage.js'

const TIMEOUT_MS = 60_000

interface WriteResult {
  readonly id: string
  readonly token: number
  readonly isTaken: boolean
}

const directory = mkdtempSync(join(tmpdir(), 'lock-'))
const storage = new Storage()
const children = new Map<string, ChildProcess>()
let onWrite: (answered: WriteResult) => void = () => undefined

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as { port: number }
  await once(server.close(), 'close')
  return port
}

function start(id: string): void {
  const program = fileURLToPath(new URL('holder-main.js', import.meta.url))
  const child = fork(program, [id, directory, JSON.stringify(members)], {
    stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
  })
  child.on('message', (write: Write) => {
    const isTaken = storage.write(write)
    onWrite({ id, token: write.token, isTaken })
    child.send(isTaken)
  })
  children.set(id, child)
}

/** Resolves with the next write from a process that matches the predicate. */
const nextWrite = (matches: (id: string) => boolean): Promise<WriteResult> =>
  new Promise((resolve) => {
    onWrite = (write) => matches(write.id) && resolve(write)
  })

const watchdog = setTimeout(() => {
  console.error(`not done after ${TIMEOUT_MS} ms`)
  process.exit(1)
}, TIMEOUT_MS)
const members: Record<string, string> = {}
for (const id of ['ann', 'bob', 'cat']) members[id] = `127.0.0.1:${await freePort()}`
try {
  for (const id of Object.keys(members)) start(id)
  const first = await nextWrite(() => true)
  console.log(`${first.id} holds the lock under token ${first.token}, writes, and falls asleep`)
  const second = await nextWrite((id) => id !== first.id)
  console.log(`${second.id} holds the lock under token ${second.token}, and writes`)
  children.get(first.id)?.stdin?.write('.')
  const { isTaken } = await nextWrite((id) => id === first.id)
  console.log(`${first.id} wakes up, believes that it holds the lock, and writes: ${isTaken ? 'taken' : 'refused'}`)
  console.log(`the storage holds '${storage.value}'`)
  process.exitCode = isTaken ? 1 : 0
} finally {
  const ends = [...children.values()].map(async (child) => {
    // Stop replying first, because sending to an exited process is an error.
    child.removeAllListeners('message')
    child.kill('SIGKILL')
    await once(child, 'exit')
  })
  await Promise.all(ends)
  clearTimeout(watchdog)
  rmSync(directory, { recursive: true, force: true })
}
