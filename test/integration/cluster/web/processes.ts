// Three real web server processes, run with `helios-raft try` as a reader would. Each prints `open at URL` when it is
// listening, after `status page at URL` if its admin routes have their own port.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { onTestFinished } from 'vitest'
import { poll } from '../../../support/poll.mjs'

export const IDS = ['a', 'b', 'c'] as const
const TRY = fileURLToPath(new URL('../../../../dist/cli/cli-main.js', import.meta.url))

export async function until(condition: () => Promise<boolean> | boolean, what: string): Promise<void> {
  await poll(condition, { description: what, timeoutMs: 60_000, intervalMs: 20 })
}

export class Processes {
  readonly urls = new Map<string, string>()
  readonly adminUrls = new Map<string, string>()
  /** Processes that were stopped or killed and are not ready again yet. */
  readonly away = new Set<string>()
  readonly lines: string[] = []
  readonly #type: (line: string) => void

  constructor(program: URL, env: Readonly<Record<string, string>> = {}) {
    const child = spawn(process.execPath, [TRY, 'try', fileURLToPath(program)], { env: { ...process.env, ...env } })
    const closed = once(child, 'close')
    this.#type = (line) => void child.stdin.write(`${line}\n`)
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        this.lines.push(line)
        const [, id, url] = /^(\w) \| open at (http:[\w/.:]+)/.exec(line) ?? []
        if (id !== undefined && url !== undefined) this.urls.set(id, url)
        const [, adminId, adminUrl] = /^(\w) \| status page at (http:\/\/[\d.:]+)/.exec(line) ?? []
        if (adminId !== undefined && adminUrl !== undefined) this.adminUrls.set(adminId, adminUrl)
      })
    }
    onTestFinished(async ({ task }) => {
      child.kill('SIGTERM')
      await closed
      if (task.result?.state === 'fail') console.error(this.lines.join('\n'))
    })
  }

  async ready(...ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      const isReady = async (): Promise<boolean> => this.urls.has(id) && (await fetch(`${this.urls.get(id)}/health`)).ok
      await until(() => isReady().catch(() => false), `${id} is ready`)
      this.away.delete(id)
    }
  }

  async leader(): Promise<string> {
    const url = this.adminUrls.get('a') ?? this.urls.get('a')
    const answer = await fetch(`${url}/admin/cluster`, { headers: { Accept: 'application/json' } })
    return ((await answer.json()) as { leader: { id: string } }).leader.id
  }

  /** Kills or stops a process, and resolves when it has exited. */
  async end(how: 'kill' | 'stop', id: string): Promise<void> {
    const from = this.lines.length
    this.away.add(id)
    this.#type(`${how} ${id}`)
    await until(() => this.lines.slice(from).some((line) => line.includes(`| ${id} ended`)), `${id} has ended`)
  }

  async start(id: string): Promise<void> {
    this.#type(`start ${id}`)
    await this.ready(id)
  }
}
