// The registry guide's client, against a server that sends fixed events and keeps the connection open.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { importExample } from './guide-examples.js'

const { follow } = (await importExample('registry/follow.mjs')) as any

async function serve(...names: string[]): Promise<{ urls: string[]; closed: Promise<unknown> }> {
  const server = createServer((_, response) => {
    response.write(names.map((name, at) => `${JSON.stringify({ name, cursor: `x:${at}` })}\n\n`).join(''))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const closed = once(server, 'connection').then(([socket]) => new Promise((resolve) => socket.on('close', resolve)))
  return { urls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`], closed }
}

it("leaving the registry client's loop closes its connection, and raises no uncaught error", async () => {
  const { urls, closed } = await serve('web-1')
  for await (const { name } of follow(urls)) {
    expect(name).toBe('web-1')
    break
  }
  await closed
})

it("the registry's client ends a line only at a line feed, and yields nothing after its signal has aborted", async () => {
  const { urls } = await serve('web\u20281', 'web-2')
  const controller = new AbortController()
  const names: string[] = []
  for await (const { name } of follow(urls, { signal: controller.signal })) {
    names.push(name)
    controller.abort()
  }
  expect(names).toEqual(['web\u20281'])
})
