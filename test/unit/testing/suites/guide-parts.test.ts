// Runs the guide's log store and transport against the faults that no conformance suite can inject.
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { command } from '../../../../src/testing/suites/log-fixture.js'
import { control, TransportFixture } from '../../../../src/testing/suites/transport-fixture.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { importExample } from '../../../integration/docs/guide-examples.js'

const { FileLogStore } = (await importExample('log-store/file-log-store.mjs')) as any
const { SocketTransport } = (await importExample('transport/socket-transport.mjs')) as any

it("the guide's log store refuses a file with a flipped bit", async () => {
  const file = join(tempDirectory(), 'log')
  const store = new FileLogStore(file)
  await store.open()
  await store.write({ entries: [command(1, 1)] })
  await store.close()
  const intact = readFileSync(file)
  for (let at = 1; at < intact.length; at += 7) {
    writeFileSync(file, intact.with(at, intact[at]! ^ (1 << (at % 8))))
    await expect(store.open()).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
  }
})

/** Connects 'a' to 'b' through a proxy, under fake intervals. `sockets` are the proxy's two ends. */
async function proxiedPair() {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const sockets: Socket[] = []
  const transportOf = async () => {
    const transport = new SocketTransport()
    return { transport, address: String(await transport.listen(0)) }
  }
  const fixture = new TransportFixture(Promise.resolve({ transport: transportOf }))
  const a = await fixture.started('a')
  const b = await fixture.started('b')
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: Number(b.address), host: '127.0.0.1', noDelay: true })
    near.pipe(far).pipe(near)
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined))
  })
  onTestFinished(async () => {
    await fixture.finish()
    for (const socket of sockets) socket.destroy()
    proxy.close()
    vi.useRealTimers()
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const deliver = (number: number): Promise<void> => {
    a.transport.send({ id: 'b', address }, control(number))
    return fixture.until(() => b.numbersFrom('a').includes(number), `message ${number} arrives`)
  }
  await deliver(0)
  return { fixture, a, sockets, deliver }
}

it("the guide's transport replaces a connection that silently stops delivering", async () => {
  const { fixture, a, sockets, deliver } = await proxiedPair()
  for (const socket of sockets) socket.unpipe().resume()
  vi.advanceTimersByTime(6_000)
  await fixture.until(() => a.statuses.length > 1, 'the connection ends')
  await deliver(1)
  expect(a.statusesOf('b')).toEqual(['up', 'closed', 'up'])
})

it("the guide's transport keeps a connection on which the peer only pings", async () => {
  const { a, sockets, deliver } = await proxiedPair()
  for (let second = 1; second <= 8; second++) {
    vi.advanceTimersByTime(1_000)
    await once(sockets[1]!, 'data')
    await deliver(second)
  }
  expect(a.statusesOf('b')).toEqual(['up'])
})
