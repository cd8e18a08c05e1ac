// Three processes elect one to run the jobs. The elected one is repeatedly killed, or paused until another has taken over. Exits with 1 if
// a run happened twice.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const FAULTS = ['kill', 'pause', 'kill', 'pause']
/** Number of runs that a process starts before a fault is injected. */
const RUNS_BEFORE_FAULT = 8
const TIMEOUT_MS = 60_000

const directory = mkdtempSync(join(tmpdir(), 'leader-election-'))
const processes = new Map<string, ChildProcess>()
let ended = 0
let onBegun: (id: string) => void = () => undefined

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as { port: number }
  await once(server.close(), 'close')
  return port
}

function start(id: string): void {
  const program = fileURLToPath(new URL('scheduler-main.js', import.meta.url))
  const child = fork(program, [id, directory, JSON.stringify(members)], {
    stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
  })
  child.on('message', (message) => {
    if (message === 'began') onBegun(id)
    else ended += 1
  })
  processes.set(id, child)
}

/** Resolves with the first process other than `except` to start RUNS_BEFORE_FAULT runs after this call. */
const busyProcess = (except?: string): Promise<string> =>
  new Promise((resolve) => {
    const counts = new Map<string, number>()
    onBegun = (id) => {
      const count = (counts.get(id) ?? 0) + 1
      counts.set(id, count)
      if (id !== except && count === RUNS_BEFORE_FAULT) resolve(id)
    }
  })

async function injectFault(id: string, fault: string): Promise<void> {
  console.log(`${id} leads: ${fault} it`)
  const child = processes.get(id)
  if (fault === 'pause') {
    child?.send('pause')
    await busyProcess(id)
    // Resume the paused process, which continues where it left off.
    child?.stdin?.write('.')
    return
  }
  child?.kill('SIGKILL')
  if (child !== undefined) await once(child, 'exit')
  start(id)
}

async function endAll(): Promise<void> {
  const ends = [...processes.values()].map(async (child) => {
    child.kill('SIGKILL')
    await once(child, 'exit')
  })
  await Promise.all(ends)
}

const watchdog = setTimeout(() => {
  console.error(`not done after ${TIMEOUT_MS} ms`)
  process.exit(1)
}, TIMEOUT_MS)
const members: Record<string, string> = {}
for (const id of ['n1', 'n2', 'n3']) members[id] = `127.0.0.1:${await freePort()}`
try {
  for (const id of Object.keys(members)) start(id)
  for (const fault of FAULTS) await injectFault(await busyProcess(), fault)
  await busyProcess()
  await endAll()
  const runs = readFileSync(join(directory, 'runs'), 'utf8').trimEnd().split('\n')
  const twice = runs.filter((run, at) => runs.indexOf(run) !== at)
  const verdict = twice.length === 0 ? 'none' : twice.join(', ')
  console.log(`${runs.length} runs began, ${ended} came to their end: ${verdict} ran twice`)
  process.exitCode = twice.length === 0 ? 0 : 1
} finally {
  clearTimeout(watchdog)
  rmSync(directory, { recursive: true, force: true })
}
