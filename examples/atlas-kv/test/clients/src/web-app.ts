// An Express app on a free port, with a minimal client that passes cookies like a browser.
import { once } from 'node:events'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import express, { type RequestHandler } from 'express'

export class WebApp {
  readonly #server: Server

  private constructor(server: Server) {
    this.#server = server
  }

  static async start(...handlers: readonly RequestHandler[]): Promise<WebApp> {
    const app = express()
    app.get('/', ...handlers)
    const server = app.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return new WebApp(server)
  }

  async get(cookie = ''): Promise<{ readonly status: number; readonly text: string; readonly cookie: string }> {
    const { port } = this.#server.address() as AddressInfo
    const answer = await fetch(`http://127.0.0.1:${port}/`, { headers: { cookie } })
    const set = answer.headers.get('set-cookie')?.split(';', 1)[0]
    return { status: answer.status, text: await answer.text(), cookie: set ?? cookie }
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections()
    this.#server.close()
    await once(this.#server, 'close')
  }
}
