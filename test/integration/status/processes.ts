// Three members in processes of their own, and the commands that an operator runs against them.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Finding, RaftStatus } from 'helios-raft'
import { onTestFinished } from 'vitest'
import { freePorts } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { type CommandName, helios, type Outcome } from '../../unit/cli/helios.js'
import { command, TOKEN } from '../admin/served-nodes.js'
import { NodeProcess } from '../support/node-process.mjs'

export const IDS = ['a', 'b', 'c'] as const
export type Id = (typeof IDS)[number]

const PROGRAM = fileURLToPath(new URL('member-main.mjs', import.meta.url))

/** The arguments of `start` in member-main.mjs. */
export interface Settings {
  listen: string
  adminPort: number
  credentials?: object
  options?: object
  version?: number
  slow?: { readonly handlerMs?: number; readonly applyMs?: number; readonly queryMs?: number }
  ports?: Record<string, number>
}

export const byId = <T>(valueOf: (id: Id, at: number) => T): Record<Id, T> =>
  Object.fromEntries(IDS.map((id, at) => [id, valueOf(id, at)])) as Record<Id, T>

export class Processes {
  readonly directory = tempDirectory('status-')
  /** What each member gets at its next start. */
  readonly settings: Record<Id, Settings>
  readonly #processes = byId((id) => new NodeProcess({ id, directory: this.directory, program: PROGRAM }))

  /** Returns members that share a bootstrap list, and haven't been started. */
  static async create(): Promise<Processes> {
    return new Processes(await freePorts(2 * IDS.length))
  }

  private constructor(ports: readonly number[]) {
    const bootstrap = IDS.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }))
    this.settings = byId((_, at) => ({
      listen: bootstrap[at]!.address,
      adminPort: ports[IDS.length + at]!,
      options: { bootstrap },
    }))
    onTestFinished(() => IDS.forEach((id) => this.#processes[id].end()))
  }

  /** Gives each member the files that `helios-raft certs` makes in the directory. */
  useCertificates(): void {
    const fileOf = (name: string) => ({ file: join(this.directory, name) })
    for (const id of IDS) {
      this.settings[id].credentials = {
        tls: { key: fileOf(`${id}.key`), cert: fileOf(`${id}.crt`), ca: fileOf('ca.crt') },
      }
    }
  }

  certs(...args: string[]): Promise<Outcome> {
    return helios('certs', '--out', this.directory, '--nodes', IDS.join(), ...args)
  }

  /** Writes a member's own secret file. */
  setSecret(id: Id, secret: string): void {
    const file = join(this.directory, `${id}.secret`)
    writeFileSync(file, secret)
    this.settings[id].credentials = { secret: { file } }
  }

  async start(...ids: Id[]): Promise<void> {
    await Promise.all(
      ids.map((id) => {
        const process = this.#processes[id]
        process.spawn()
        return process.run({ ...this.settings[id], token: TOKEN })
      }),
    )
  }

  stop(id: Id): Promise<void> {
    return this.#processes[id].stop()
  }

  kill(id: Id): void {
    this.#processes[id].end()
  }

  async restart(id: Id, changes: Partial<Settings> = {}): Promise<void> {
    await this.stop(id)
    Object.assign(this.settings[id], changes)
    await this.start(id)
  }

  statusOf(id: Id): Promise<RaftStatus> {
    return this.#processes[id].ask('status') as Promise<RaftStatus>
  }

  /** Has a member serve concurrent requests, each with a write and a read. */
  async requests(id: Id, count: number): Promise<void> {
    if (!this.#processes[id].isUp) throw new Error(`'${id}' is not running`)
    await this.#processes[id].ask('requests', { count })
  }

  /** Waits until one of these members leads. */
  leader(among: readonly Id[] = IDS): Promise<Id> {
    return poll(async () => {
      const statuses = await Promise.all(among.map((id) => this.statusOf(id)))
      return statuses.find(({ role, ready }) => role === 'leader' && ready)?.id as Id | undefined
    })
  }

  run(name: CommandName, args: readonly string[] = [], ids: readonly Id[] = IDS): Promise<Outcome> {
    const endpoints = ids.map((id) => `127.0.0.1:${this.settings[id].adminPort}`)
    return command(endpoints, name, ...args)
  }

  async findings(): Promise<readonly Finding[]> {
    return JSON.parse((await this.run('status', ['--json'])).stdout).findings
  }

  /** Runs `status` until its output matches. */
  untilStatus(text: RegExp, ids: readonly Id[] = IDS): Promise<Outcome> {
    let last = ''
    const check = async () => {
      const outcome = await this.run('status', [], ids)
      last = outcome.stdout
      return text.test(last) && outcome
    }
    // The finding of a pause, which a shared machine can cause, lasts a minute.
    return poll(check, { timeoutMs: 90_000, intervalMs: 100, description: () => `${text}, but got:\n${last}` })
  }

  async untilHealthy(): Promise<void> {
    await this.untilStatus(/^1 more voter may stop\.\nNo problem found\.$/m)
  }
}
