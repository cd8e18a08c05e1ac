// Runs the service registry of examples/guides/registry on three processes, with the guide's own client.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { copyOfExamples, importExample } from './guide-examples.js'
import { cleanUp, freePorts, killOnCleanUp } from './samples.js'

interface Watcher {
  /** Each event, such as `reset` or `put web-1`. */
  readonly events: readonly string[]
  readonly errors: readonly unknown[]
}

const { follow } = (await importExample('registry/follow.mjs')) as any

const IDS: readonly string[] = ['a', 'b', 'c']
const TTL_MS = 4_000
const HOUR_MS = 3_600_000
const FREQUENT_SNAPSHOTS = 'snapshot: { everyEntries: 10, trailingEntries: 0 },'
/** Lets the test see who leads, who installs a snapshot, and how far each log reaches. */
const REPORTS = `node.on('role', ({ role }) => console.log(role))
node.on('snapshot', (_, origin) => origin === 'leader' && console.error('installed'))
node.on('applied', () => console.error(['log', node.status().firstIndex, node.status().lastIndex, registry.state.revision].join()))`

afterEach(cleanUp)

class Servers {
  readonly #directory: string = copyOfExamples('registry')
  readonly #ports: readonly number[]
  readonly #running = new Map<string, { readonly child: ChildProcess; stdout: string; stderr: string }>()

  constructor(ports: readonly number[]) {
    this.#ports = ports
    const file = join(this.#directory, 'server.mjs')
    const source = readFileSync(file, 'utf8')
      .replace(/:712(\d)/g, (_, number: string) => `:${ports[2 + Number(number)]}`)
      .replace('stateMachine: registry,', `$& ${FREQUENT_SNAPSHOTS}`)
      .replace('await node.start()', `${REPORTS}\n$&`)
    writeFileSync(file, source)
  }

  urlOf(id: string): string {
    return `http://127.0.0.1:${this.#ports[IDS.indexOf(id)]}`
  }

  /** Resolves once each of them can write. */
  async start(...ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      const args = ['server.mjs', id, new URL(this.urlOf(id)).port]
      const server = { child: spawn(process.execPath, args, { cwd: this.#directory }), stdout: '', stderr: '' }
      server.child.stdout.on('data', (chunk) => (server.stdout += chunk))
      server.child.stderr.on('data', (chunk) => (server.stderr += chunk))
      killOnCleanUp(server.child)
      this.#running.set(id, server)
    }
    for (const id of ids) await this.post(id, '/tick')
  }

  async stop(id: string, signal: NodeJS.Signals): Promise<unknown> {
    const { child } = this.#running.get(id)!
    this.#running.delete(id)
    child.kill(signal)
    return (await once(child, 'exit'))[0]
  }

  /** Repeats a request until the cluster answers it, as the guide allows, and returns the status code. */
  post(id: string, path: string): Promise<number> {
    return poll(async () => {
      const response = await fetch(this.urlOf(id) + path, { method: 'POST' })
      await response.text()
      return response.status !== 503 && response.status
    })
  }

  leader(): Promise<string> {
    return poll(() => [...this.#running].find(([, { stdout }]) => stdout.endsWith('leader\n'))?.[0])
  }

  /** Writes on one node until every running node has compacted its log beyond the entry of this revision. */
  async compact(id: string, revision: number): Promise<void> {
    await poll(() => this.#logOf(id).revision === revision)
    const { lastIndex } = this.#logOf(id)
    await poll(async () => {
      await this.post(id, '/tick')
      return [...this.#running.keys()].every((each) => this.#logOf(each).firstIndex > lastIndex)
    })
  }

  #logOf(id: string): { readonly firstIndex: number; readonly lastIndex: number; readonly revision: number } {
    const [, first, last, revision] =
      [...this.#running.get(id)!.stderr.matchAll(/log,(\d+),(\d+),(\d+)\n/g)].at(-1) ?? []
    return { firstIndex: Number(first), lastIndex: Number(last), revision: Number(revision) }
  }

  hasInstalled(id: string): boolean {
    return this.#running.get(id)!.stderr.includes('installed')
  }
}

/** Resolves once the watcher has its first event. */
async function startWatcher(urls: readonly string[]): Promise<Watcher> {
  const events: string[] = []
  const errors: unknown[] = []
  const controller = new AbortController()
  const watching = (async () => {
    const options = { signal: controller.signal, onError: (error: unknown) => errors.push(error) }
    for await (const { type, name = '' } of follow(urls, options)) events.push(`${type} ${name}`.trim())
  })()
  onTestFinished(() => {
    controller.abort()
    return watching
  })
  await poll(() => events.length > 0)
  return { events, errors }
}

const othersOf = (id: string): string[] => IDS.filter((other) => other !== id)

it('watchers of the registry see each change once through a killed leader, an installed snapshot and a rolling restart', async () => {
  const servers = new Servers(await freePorts(6))
  await servers.start(...IDS)
  const first = await servers.leader()
  // One watcher begins on the leader and moves on. Each of the others stays with one node.
  const routes = [[first, ...othersOf(first)], ...IDS.map((id) => [id])]
  const watchers = await Promise.all(routes.map((ids) => startWatcher(ids.map((id) => servers.urlOf(id)))))
  const expected = ['reset']
  const write = async (id: string, count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      const name = `web-${expected.length}`
      expect(await servers.post(id, `/register?name=${name}&address=host:80&ttlMs=${HOUR_MS}`)).toBe(200)
      await servers.post(id, `/remove?name=${name}`)
      expected.push(`put ${name}`, `delete ${name}`)
    }
  }

  await write(first, 3)
  await Promise.all([write(othersOf(first)[0]!, 10), servers.stop(first, 'SIGKILL')])
  await servers.start(first)

  const follower = othersOf(await servers.leader())[0]!
  await servers.stop(follower, 'SIGKILL')
  const writer = othersOf(follower)[0]!
  await write(writer, 30)
  await servers.compact(writer, expected.length - 1)
  await servers.start(follower)
  await poll(() => servers.hasInstalled(follower), { timeoutMs: 60_000 })

  for (const id of IDS) {
    const [exitCode] = await Promise.all([servers.stop(id, 'SIGTERM'), write(othersOf(id)[0]!, 10)])
    expect(exitCode).toBe(0)
    await servers.start(id)
  }

  await poll(() => watchers.every(({ events }) => events.at(-1) === expected.at(-1)))
  for (const { events } of watchers) expect(events).toEqual(expected)
}, 360_000)

it('a renewed registration survives an outage of five TTLs, and an abandoned one still expires', async () => {
  const servers = new Servers(await freePorts(6))
  await servers.start(...IDS)
  const survivor = await servers.leader()
  const watcher = await startWatcher([servers.urlOf(survivor)])
  const register = (name: string): Promise<number> =>
    servers.post(survivor, `/register?name=${name}&address=host:80&ttlMs=${TTL_MS}`)
  await Promise.all([register('live'), register('abandoned')])
  await Promise.all(othersOf(survivor).map((id) => servers.stop(id, 'SIGKILL')))

  const endsAt = performance.now() + 5 * TTL_MS
  const statusCodes = new Set<number>()
  const keepingAlive = poll(
    async () => {
      statusCodes.add(await servers.post(survivor, '/keepAlive?name=live'))
      return watcher.events.includes('delete abandoned')
    },
    { intervalMs: 100 },
  )
  // The node that lost its majority drops its watcher.
  await poll(() => performance.now() >= endsAt && watcher.errors.length > 0, { intervalMs: 100 })
  await servers.start(...othersOf(survivor))
  await keepingAlive

  expect([...statusCodes]).toEqual([200])
  expect(watcher.events.slice(3)).toEqual(['delete abandoned'])
  // Now no client writes at all.
  await poll(() => watcher.events.includes('delete live'))
  expect(await servers.post(survivor, '/keepAlive?name=live')).toBe(404)
}, 360_000)

it("the registry's client leaves a node that falls silent in mid-line, and resumes after the last whole event", async () => {
  const requests: unknown[] = []
  const server = createServer((request, response) => {
    const revision = requests.push(request.url)
    response.write(`${JSON.stringify({ type: 'put', name: revision, cursor: `id:${revision}` })}\n{"type":"pu`)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { events } = await startWatcher([`http://127.0.0.1:${(server.address() as AddressInfo).port}`])
  await poll(() => events.length >= 2)
  expect(events.slice(0, 2)).toEqual(['put 1', 'put 2'])
  expect(requests.slice(0, 2)).toEqual(['/watch?after=', '/watch?after=id:1'])
})
