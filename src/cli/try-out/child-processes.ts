// Manages the child processes of `helios-raft try`: starts, kills and stops the instances of the user's program. They
// share a temporary directory, which is removed at the end.
import { spawn, type ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { TryArguments } from './arguments.js'
import { Lines } from './lines.js'

/** Time that the program has to exit gracefully before it is killed, in ms. */
const GRACE_MS = 5_000
const COMMANDS = new Set(['kill', 'stop', 'start'])

export class ChildProcesses {
  readonly #options: TryArguments
  readonly #lines: Lines
  readonly #running = new Map<string, ChildProcess>()
  /** Two ports for each child process: one for cluster traffic, and one for the program's own use. */
  #ports: readonly number[] = []
  #directory = ''
  readonly #secret = randomBytes(24).toString('hex')
  #isEnding = false
  #exitCode = 0
  #onEnded: () => void = () => undefined

  constructor(options: TryArguments) {
    this.#options = options
    this.#lines = new Lines(options.ids)
  }

  /**
   * Runs the child processes. Resolves with an exit code when all have exited and their temporary directory is removed.
   */
  async run(): Promise<number> {
    const { ids, program } = this.#options
    checkExists(program)
    this.#directory = await mkdtemp(join(tmpdir(), 'helios-raft-try-'))
    try {
      this.#ports = await freePorts(2 * ids.length)
      this.#print(
        `${ids.length} copies of ${program}: ${ids.join(', ')}. Type 'kill ${ids[0]}' or 'start ${ids[0]}'; Ctrl+C ends all`,
      )
      const ended = new Promise<void>((resolve) => (this.#onEnded = resolve))
      // Start nothing if shutdown was requested during setup.
      if (!this.#isEnding) for (const id of ids) this.#start(id)
      if (this.#running.size > 0) await ended
    } finally {
      await rm(this.#directory, { recursive: true, force: true, maxRetries: 3 })
    }
    return this.#exitCode
  }

  /** Runs a command that the user typed. */
  runCommand(line: string): void {
    const [command = '', id = ''] = line.split(/\s+/)
    if (command === '') return
    if (command === 'quit' || command === 'exit') return void this.end()
    if (!COMMANDS.has(command) || !this.#options.ids.includes(id)) {
      return this.#print(`Type kill, stop or start and one of ${this.#options.ids.join(', ')}, or quit`)
    }
    const child = this.#running.get(id)
    if (command === 'start') return child === undefined ? this.#start(id) : this.#print(`${id} is already running`)
    if (child === undefined) return this.#print(`${id} is not running: type 'start ${id}'`)
    this.#print(command === 'kill' ? `killing ${id}` : `stopping ${id}`)
    child.kill(command === 'kill' ? 'SIGKILL' : 'SIGTERM')
  }

  /** Sends SIGTERM to all child processes, and kills those that don't exit in time. */
  async end(): Promise<void> {
    if (this.#isEnding) return
    this.#isEnding = true
    const children = [...this.#running.values()]
    for (const child of children) child.kill('SIGTERM')
    const timer = setTimeout(() => children.forEach((child) => child.kill('SIGKILL')), GRACE_MS)
    await Promise.all(children.map((child) => once(child, 'close')))
    clearTimeout(timer)
  }

  #start(id: string): void {
    if (this.#isEnding) return
    const { ids, program, rest } = this.#options
    const members = Object.fromEntries(ids.map((each, at) => [each, `127.0.0.1:${this.#ports[2 * at]}`]))
    const place = { id, members, directory: this.#directory, secret: this.#secret }
    const env = {
      ...process.env,
      INSTANCE: id,
      PORT: String(this.#ports[2 * ids.indexOf(id) + 1]),
      HELIOS_RAFT_TRY: JSON.stringify(place),
    }
    const preload = new URL('child-main.js', import.meta.url).href
    // The IPC channel lets a child process notice when this parent process is killed.
    const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const
    const child = spawn(process.execPath, ['--import', preload, program, ...rest], { env, stdio: [...stdio] })
    this.#running.set(id, child)
    if (child.stdout !== null) this.#lines.follow(id, child.stdout, process.stdout)
    if (child.stderr !== null) this.#lines.follow(id, child.stderr, process.stderr)
    child.on('error', ({ message }) => this.#print(`${id} can't be started: ${message}`))
    child.once('close', (code, signal) => this.#onClose(id, code, signal))
  }

  #onClose(id: string, code: number | null, signal: string | null): void {
    this.#running.delete(id)
    if (!this.#isEnding) {
      this.#print(
        `${id} ended ${signal === null ? `with exit code ${code}` : `by ${signal}`}; 'start ${id}' starts it again`,
      )
    }
    if (code !== null && code !== 0) this.#exitCode = code
    // If the last child process was killed by a signal, keep running, because the user may want to restart it.
    const isOver = this.#isEnding || signal === null
    if (this.#running.size === 0 && isOver) this.#onEnded()
  }

  #print(text: string): void {
    this.#lines.print(text)
  }
}

/**
 * Checks up front that the program exists, so that the user sees one error instead of a stack trace from each child
 * process.
 * @throws Error if Node can't resolve the program's path
 */
function checkExists(program: string): void {
  try {
    createRequire(import.meta.url).resolve(resolve(program))
  } catch {
    throw new Error(`there is no program '${program}' in ${process.cwd()}`)
  }
}

/** Finds free ports. They are all held open at the same time, so that they are distinct. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer())
  const ports: number[] = []
  for (const server of servers) {
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    ports.push((server.address() as AddressInfo).port)
  }
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))
  return ports
}
