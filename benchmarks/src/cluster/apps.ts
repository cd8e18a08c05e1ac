// Times the startup of three application processes, from just before `node` is spawned.
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../test/support/free-addresses.js'
import type { StartupTimes } from './app-process.js'
import { running } from './running.js'

const APP = fileURLToPath(new URL('./app-process.js', import.meta.url))
const EMPTY = fileURLToPath(new URL('./empty-process.js', import.meta.url))
const IDS = ['a', 'b', 'c']

/** Startup timings of one process, or of several that were started together. */
export interface Start {
  readonly spawned: number
  readonly processes: readonly StartupTimes[]
}

interface App {
  readonly child: ChildProcess
  readonly reached: Promise<StartupTimes>
  readonly ended: Promise<unknown>
}

const now = (): number => Number(process.hrtime.bigint()) / 1e6

export async function startEmpty(): Promise<Start> {
  const spawned = now()
  const { reached, ended } = runNode([EMPTY])
  const processes = [await reached]
  await ended
  return { spawned, processes }
}

export class Apps implements AsyncDisposable {
  readonly #directory: string
  readonly #library: string
  readonly #apps = new Map<string, App>()
  #members: Readonly<Record<string, string>> = {}
  #leader: string | null = null

  /**
   * Creates a temporary directory under `parent`, which is removed on disposal.
   * @param library - the module that the processes import as helios-raft/cluster
   */
  constructor(parent: string, library: string) {
    this.#library = library
    mkdirSync(parent, { recursive: true })
    this.#directory = mkdtempSync(resolve(parent, 'start-'))
    running.add(this)
  }

  /** Starts all three processes concurrently, with empty directories. */
  async create(): Promise<Start> {
    const ports = await freePorts(IDS.length)
    this.#members = Object.fromEntries(IDS.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
    return await this.#start(IDS)
  }

  /** Stops a follower and restarts it. Shutdown time isn't counted. */
  async restartFollower(how: 'close' | 'kill'): Promise<Start> {
    const follower = [...this.#apps].find(([id]) => id !== this.#leader)
    if (follower === undefined) throw new Error('the cluster has not been created')
    const [id, { child, ended }] = follower
    if (how === 'close') child.stdin?.end()
    else child.kill('SIGKILL')
    await ended
    return await this.#start([id])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.#apps.values()) child.kill('SIGKILL')
    await Promise.all([...this.#apps.values()].map(({ ended }) => ended))
    this.end()
  }

  end(): void {
    running.delete(this)
    for (const { child } of this.#apps.values()) child.kill('SIGKILL')
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  async #start(ids: readonly string[]): Promise<Start> {
    const spawned = now()
    const processes = await Promise.all(
      ids.map((id) => {
        const app = runNode([
          APP,
          JSON.stringify({ id, members: this.#members, directory: this.#directory }),
          this.#library,
        ])
        this.#apps.set(id, app)
        return app.reached
      }),
    )
    this.#leader = processes[0]?.leader ?? null
    return { spawned, processes }
  }
}

/**
 * Spawns a Node process. Its stderr is shown only if it exits without reporting, because peers log warnings on every
 * restart.
 */
function runNode(args: readonly string[]): App {
  const child = spawn(process.execPath, args)
  let logged = ''
  child.stderr.on('data', (chunk) => (logged += String(chunk)))
  child.once('error', (error) => (logged += error.message))
  child.stdin.on('error', () => {})
  const ended = new Promise((done) => child.once('close', (code, signal) => done(signal ?? code)))
  const reached = new Promise<StartupTimes>((done, fail) => {
    createInterface({ input: child.stdout }).once('line', (line) => done(JSON.parse(line) as StartupTimes))
    void ended.then((how) => fail(new Error(`a process ended with ${String(how)} before its first answer\n${logged}`)))
  })
  return { child, reached, ended }
}
