// Runs examples/shop as three real processes: 30 buyers compete for 20 bolts while the leader is killed, and while each
// process is restarted. Requests are distributed round-robin, and retried only if their process was being stopped or
// killed.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { IDS, Processes, until } from './processes.js'

const SHOP = new URL('../../../../examples/shop/shop.mjs', import.meta.url)
const USERS = Array.from({ length: 30 }, (_, at) => `buyer${at}`)

interface Answer {
  readonly status: number
  readonly body: { readonly user?: string; readonly bolt?: number | null; readonly left?: number }
}

class Sale {
  readonly processes: Processes
  /** Mail recipients by idempotency key, as a mail service would deduplicate them. */
  readonly mails = new Map<string, string>()
  readonly bolts = new Map<string, number | null>()
  readonly seen = { requests: 0, failedThere: 0, failedElsewhere: 0, loginsLost: 0, repeatedKeys: 0 }
  readonly #cookies = new Map<string, string>()

  private constructor(mailUrl: string) {
    this.processes = new Processes(SHOP, { MAIL_URL: mailUrl })
  }

  static async open(): Promise<Sale> {
    const service = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => service.close().closeAllConnections())
    await once(service, 'listening')
    const sale = new Sale(`http://127.0.0.1:${(service.address() as AddressInfo).port}`)
    service.on('request', (request, response) => {
      const take = (mail: unknown): void => {
        const key = String(request.headers['idempotency-key'])
        if (sale.mails.has(key)) sale.seen.repeatedKeys += 1
        else sale.mails.set(key, (mail as { user: string }).user)
        response.end()
      }
      json(request).then(take, () => response.destroy())
    })
    await sale.processes.ready(...IDS)
    await Promise.all(USERS.map((user) => sale.ask(user, 'POST', `/login/${user}`)))
    return sale
  }

  async ask(user: string, method: string, path: string): Promise<Answer> {
    const { processes, seen } = this
    const ids = IDS.filter((id) => !processes.away.has(id))
    const id = ids[seen.requests++ % ids.length]!
    try {
      const headers = { cookie: this.#cookies.get(user) ?? '' }
      const response = await fetch(`${processes.urls.get(id)}${path}`, { method, headers })
      if (![200, 401, 409, 503].includes(response.status)) throw new Error(await response.text())
      const answer = { status: response.status, body: (await response.json()) as Answer['body'] }
      const [cookie] = response.headers.getSetCookie()
      if (cookie !== undefined) this.#cookies.set(user, cookie.split(';')[0]!)
      return answer
    } catch {
      const isAway = processes.away.has(id)
      seen[isAway ? 'failedThere' : 'failedElsewhere'] += 1
      return isAway ? this.ask(user, method, path) : { status: 0, body: {} }
    }
  }

  /** Buys a bolt, loading the page before and after. */
  async buy(user: string): Promise<void> {
    await this.look(user)
    const { status, body } = await this.ask(user, 'POST', '/buy')
    if (status === 503) this.seen.failedElsewhere += 1
    if (status === 401) this.seen.loginsLost += 1
    this.bolts.set(user, body.bolt ?? null)
    expect((await this.look(user)).bolt).toBe(body.bolt ?? null)
  }

  async look(user: string): Promise<Answer['body']> {
    const { status, body } = await this.ask(user, 'GET', '/')
    if (status !== 0 && body.user !== user) this.seen.loginsLost += 1
    return body
  }

  /**
   * All users buy concurrently. The fault starts once some have been served, and every user loads the page during it.
   */
  async rush(users: readonly string[], trouble: () => Promise<void>): Promise<void> {
    let begun: Promise<unknown> | undefined
    const due = this.bolts.size + Math.ceil(users.length / 5)
    const buy = async (user: string): Promise<void> => {
      await this.buy(user)
      if (this.bolts.size >= due) begun ??= Promise.all([trouble(), ...USERS.map((each) => this.look(each))])
    }
    await Promise.all(users.map(buy))
    await begun
  }

  /** Returns the totals once no job is left that could send another mail. */
  async figures(title: string) {
    const pages = await Promise.all(USERS.map((user) => this.look(user)))
    const owners = USERS.filter((user) => this.bolts.get(user) !== null)
    const url = this.processes.adminUrls.get(IDS.find((id) => !this.processes.away.has(id))!)
    const isDone = async (): Promise<boolean> => {
      const { counts } = ((await (await fetch(`${url}/admin/queues`)).json()) as { counts: { done: number } }[])[0]!
      return counts.done >= owners.length
    }
    await until(isDone, 'all jobs are done')
    const mailed = [...this.mails.values()]
    const figures = {
      sold: new Set(owners.map((user) => this.bolts.get(user))).size,
      left: Math.max(...pages.map(({ left = 0 }) => left)),
      mails: mailed.length,
      mailedTwice: mailed.length - new Set(mailed).size,
      ...this.seen,
    }
    console.log(`${title}:`, JSON.stringify(figures))
    expect(mailed.toSorted()).toEqual(owners.toSorted())
    return figures
  }
}

const RIGHT = { sold: 20, left: 0, mails: 20, mailedTwice: 0, loginsLost: 0, failedElsewhere: 0 }

it('the example shop sells exactly its stock of 20 items to 30 competing buyers, even if the leader is killed during the sale', async () => {
  const sale = await Sale.open()
  const leader = await sale.processes.leader()
  await sale.rush(USERS, () => sale.processes.end('kill', leader))
  expect(await sale.figures('the leader killed')).toMatchObject(RIGHT)
})

it('the example shop sells exactly its stock of 20 items to 30 competing buyers during a rolling restart, and runs no job twice', async () => {
  const sale = await Sale.open()
  // Bolts are left until the last process is restarted.
  const waves = [USERS.slice(0, 7), USERS.slice(7, 14), USERS.slice(14)]
  for (const [at, id] of IDS.entries()) {
    await sale.rush(waves[at]!, async () => {
      await sale.processes.end('stop', id)
      await sale.processes.start(id)
    })
  }
  expect(await sale.figures('a rolling deployment')).toMatchObject({ ...RIGHT, repeatedKeys: 0 })
}, 180_000)

it('the example shop streams stock updates to browsers on all processes, and an admin request to stop sales takes effect on every process', async () => {
  const sale = await Sale.open()
  const { urls, adminUrls } = sale.processes
  const streams = await Promise.all(IDS.map(async (id) => (await fetch(`${urls.get(id)}/news`)).body!.getReader()))
  await sale.buy('buyer0')
  for (const stream of streams) {
    expect(Buffer.from((await stream.read()).value!).toString()).toBe('data: {"left":19}\n\n')
  }
  for (const path of ['cluster', 'queues']) expect((await fetch(`${urls.get('a')}/admin/${path}`)).status).toBe(404)
  const untyped = await fetch(`${adminUrls.get('a')}/admin/closed`, { method: 'PUT', body: 'true' })
  expect([untyped.status, await untyped.text()]).toEqual([400, expect.stringContaining('application/json')])
  await fetch(`${adminUrls.get('a')}/admin/closed`, {
    method: 'PUT',
    headers: { 'Content-Type': 'application/json' },
    body: 'true',
  })
  for (const _ of IDS) expect((await sale.ask('buyer1', 'POST', '/buy')).status).toBe(503)
  await sale.processes.end('stop', 'b')
  expect((await streams[1]!.read()).done).toBe(true)
})
