// A quick-start node that runs as a detached background process, with a pid file next to its data. The pid is verified
// over RESP, because after a reboot it may belong to another program.
import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { StartError } from '../config/usage-error.js'
import { RespClient } from '../resp/resp-client.js'
import { type LocalNode, nodeFlags, QUICK_START } from './local-cluster.js'

const PROGRAM = fileURLToPath(new URL('../main.js', import.meta.url))
const POLL_MS = 100
/** Timeout for an INFO reply on loopback. */
const RESPONSE_TIMEOUT_MS = 2_000
/** Timeout for a node to exit. It shuts down within five seconds, or forces its own exit. */
const EXIT_TIMEOUT_MS = 10_000
const TAIL_LINES = 5

export class BackgroundNode {
  readonly #node: LocalNode
  readonly #directory: string

  /** @param directory - the cluster's directory */
  constructor(node: LocalNode, directory: string) {
    this.#node = node
    this.#directory = directory
  }

  get log(): string {
    return join(this.#directory, `${this.#node.id}.log`)
  }

  get #pidFile(): string {
    return join(this.#directory, `${this.#node.id}.pid`)
  }

  /** Returns the recorded pid if that process is still serving clients, or null. */
  async runningPid(): Promise<number | null> {
    const pid = this.#recordedPid()
    return pid !== null && isAlive(pid) && (await this.#servingPid()) === pid ? pid : null
  }

  /**
   * Starts the node and resolves with its pid once it is ready, which requires a majority. Rejects with StartError if
   * it exits first.
   */
  async start(): Promise<number> {
    const pid = (await this.runningPid()) ?? this.#spawn()
    while (!(await this.#isReady())) {
      if (!isAlive(pid)) {
        throw new StartError(`${this.#node.id} ended. The last lines of ${this.log}:\n${this.#lastLines()}`)
      }
      await wait(POLL_MS)
    }
    return pid
  }

  /** Stops the node. Resolves to false if it wasn't running, and rejects with StartError if it doesn't exit. */
  async stop(): Promise<boolean> {
    const pid = await this.runningPid()
    if (pid === null) return false
    process.kill(pid, 'SIGTERM')
    const deadline = performance.now() + EXIT_TIMEOUT_MS
    while (isAlive(pid)) {
      if (performance.now() > deadline) {
        throw new StartError(`${this.#node.id}, process ${pid}, doesn't end: see ${this.log}`)
      }
      await wait(POLL_MS)
    }
    rmSync(this.#pidFile, { force: true })
    return true
  }

  #spawn(): number {
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 })
    const log = openSync(this.log, 'a')
    try {
      const cluster = { nodes: QUICK_START, directory: this.#directory, store: null, security: null }
      const args = [PROGRAM, ...nodeFlags(this.#node, cluster)]
      const child = spawn(process.execPath, args, { detached: true, windowsHide: true, stdio: ['ignore', log, log] })
      if (child.pid === undefined) throw new StartError(`${this.#node.id} can't be started: see ${this.log}`)
      writeFileSync(this.#pidFile, `${child.pid}\n`)
      child.unref()
      return child.pid
    } finally {
      closeSync(log)
    }
  }

  async #isReady(): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#node.http}/readyz`
    const answer = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) }).catch(() => null)
    await answer?.body?.cancel()
    return answer?.ok === true && (await this.runningPid()) !== null
  }

  async #servingPid(): Promise<number | null> {
    const client = await RespClient.connect(this.#node.resp).catch(() => null)
    if (client === null) return null
    const timer = setTimeout(() => client.close(), RESPONSE_TIMEOUT_MS)
    const info = await client.call('INFO', 'server').catch(() => null)
    clearTimeout(timer)
    client.close()
    return Number(/^process_id:(\d+)/m.exec(String(info))?.[1] ?? Number.NaN) || null
  }

  #recordedPid(): number | null {
    try {
      return Number(readFileSync(this.#pidFile, 'utf8')) || null
    } catch {
      return null
    }
  }

  #lastLines(): string {
    return readFileSync(this.log, 'utf8').trimEnd().split('\n').slice(-TAIL_LINES).join('\n')
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
