// Processes that share locks, and the judge of what they say: no token is given twice, and nobody begins before the last holder ended.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePorts } from './free-ports.js'
import type { LockNews, LockOrder, LockSetup } from './lock-calls.js'

const PROGRAM = fileURLToPath(new URL('./lock-process.js', import.meta.url))
const IDS = ['a', 'b', 'c']

interface Grant {
  readonly id: string
  readonly token: number
  readonly from: number
  /** Infinity while it is held. */
  until: number
}

type News<Name extends LockNews['news']> = Extract<LockNews, { readonly news: Name }>

export class LockCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'helios-locks-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #grants = new Map<string, Grant[]>()
  readonly #aliveMs: number
  #members: Readonly<Record<string, string>> = {}

  constructor(aliveMs: number) {
    this.#aliveMs = aliveMs
  }

  async start(): Promise<this> {
    const ports = await freePorts(IDS.length)
    this.#members = Object.fromEntries(IDS.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
    await Promise.all(IDS.map((id) => this.startOne(id)))
    return this
  }

  async startOne(id: string): Promise<void> {
    const setup: LockSetup = { id, members: this.#members, directory: this.#directory, aliveMs: this.#aliveMs }
    const child = fork(PROGRAM, [JSON.stringify(setup)])
    child.setMaxListeners(0)
    this.#processes.set(id, child)
    child.on('message', (news: LockNews) => this.#note(id, news))
    await heard(child, 'ready')
  }

  get ids(): readonly string[] {
    return [...this.#processes.keys()]
  }

  tell(id: string, order: LockOrder): void {
    this.#processes.get(id)?.send(order)
  }

  /** All of them ask for one lock at once: resolves when each call has had it. */
  async queue(lock: string, calls: number): Promise<void> {
    const shares = this.ids.map((id, at) => ({ id, calls: Math.floor((calls + at) / this.ids.length) }))
    const done = shares.map(({ id }) => heard(this.#child(id), 'queued'))
    for (const { id, calls: share } of shares) this.tell(id, { order: 'queue', lock, calls: share })
    await Promise.all(done)
  }

  /** What each process knows of the log, by id. */
  async look(): Promise<ReadonlyMap<string, News<'look'>>> {
    const asked = this.ids.map(async (id) => {
      const answer = heard(this.#child(id), 'look')
      this.tell(id, { order: 'look' })
      return [id, await answer] as const
    })
    return new Map(await Promise.all(asked))
  }

  /** At once, like a power cut. What it held counts as held until then. */
  async kill(id: string): Promise<void> {
    const child = this.#child(id)
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
    const at = Number(process.hrtime.bigint()) / 1e6
    this.#processes.delete(id)
    for (const grant of [...this.#grants.values()].flat()) {
      if (grant.id === id) grant.until = Math.min(grant.until, at)
    }
  }

  /** By lock, in the order of the tokens. */
  get grants(): ReadonlyMap<string, readonly Grant[]> {
    return new Map([...this.#grants].map(([lock, all]) => [lock, all.toSorted((a, b) => a.token - b.token)]))
  }

  async stop(): Promise<void> {
    await Promise.all(this.ids.map((id) => this.kill(id)))
    rmSync(this.#directory, { recursive: true, force: true })
  }

  #child(id: string): ChildProcess {
    const child = this.#processes.get(id)
    if (child === undefined) throw new Error(`the process ${id} does not run`)
    return child
  }

  #note(id: string, news: LockNews): void {
    if (news.news !== 'held' && news.news !== 'ended') return
    const { lock, token, at } = news
    const grants = this.#grants.get(lock) ?? []
    this.#grants.set(lock, grants)
    if (news.news === 'held') grants.push({ id, token, from: at, until: Number.POSITIVE_INFINITY })
    else {
      const grant = grants.findLast((each) => each.token === token && each.id === id)
      if (grant !== undefined) grant.until = at
    }
  }
}

/** Resolves with the next news of that name. @throws Error when the process ends before */
function heard<Name extends LockNews['news']>(child: ChildProcess, name: Name): Promise<News<Name>> {
  return new Promise((resolve, reject) => {
    const onEnd = (): void => reject(new Error(`a process ended before it said '${name}'`))
    const onNews = (news: LockNews): void => {
      if (news.news !== name) return
      child.off('message', onNews)
      child.off('exit', onEnd)
      resolve(news as News<Name>)
    }
    child.on('message', onNews)
    child.once('exit', onEnd)
  })
}
