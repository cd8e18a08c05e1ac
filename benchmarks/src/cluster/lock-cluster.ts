// Runs processes that contend for locks and records their grants, so that the benchmark can check that no token is
// issued twice and no two holders overlap.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../test/support/free-addresses.js'
import type { LockEvent, LockCommand, LockSetup } from './lock-calls.js'

const PROGRAM = fileURLToPath(new URL('./lock-process.js', import.meta.url))
const IDS = ['a', 'b', 'c']

interface Grant {
  readonly id: string
  readonly token: number
  readonly from: number
  /** Release time; Infinity while the lock is held. */
  until: number
}

type EventOf<Name extends LockEvent['news']> = Extract<LockEvent, { readonly news: Name }>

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
    child.on('message', (news: LockEvent) => this.#record(id, news))
    await nextEvent(child, 'ready')
  }

  get ids(): readonly string[] {
    return [...this.#processes.keys()]
  }

  send(id: string, order: LockCommand): void {
    this.#processes.get(id)?.send(order)
  }

  /** Makes all processes contend for one lock. Resolves when every call has held it. */
  async queue(lock: string, calls: number): Promise<void> {
    const shares = this.ids.map((id, at) => ({ id, calls: Math.floor((calls + at) / this.ids.length) }))
    const done = shares.map(({ id }) => nextEvent(this.#child(id), 'queued'))
    for (const { id, calls: share } of shares) this.send(id, { order: 'queue', lock, calls: share })
    await Promise.all(done)
  }

  /** Resolves with each process's leader status and commit index, by id. */
  async look(): Promise<ReadonlyMap<string, EventOf<'look'>>> {
    const asked = this.ids.map(async (id) => {
      const answer = nextEvent(this.#child(id), 'look')
      this.send(id, { order: 'look' })
      return [id, await answer] as const
    })
    return new Map(await Promise.all(asked))
  }

  /** Kills the process immediately, as in a power failure. Its locks count as held until the kill. */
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

  /** Grants by lock, sorted by fencing token. */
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

  #record(id: string, news: LockEvent): void {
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

/** Resolves with the next event of type `name`. @throws Error if the process exits first */
function nextEvent<Name extends LockEvent['news']>(child: ChildProcess, name: Name): Promise<EventOf<Name>> {
  return new Promise((resolve, reject) => {
    const onEnd = (): void => reject(new Error(`a process ended before it said '${name}'`))
    const onEvent = (news: LockEvent): void => {
      if (news.news !== name) return
      child.off('message', onEvent)
      child.off('exit', onEnd)
      resolve(news as EventOf<Name>)
    }
    child.on('message', onEvent)
    child.once('exit', onEnd)
  })
}
