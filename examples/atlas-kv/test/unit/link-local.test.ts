// IPv6 link-local addresses include an interface name (zone id). None is really dialled here: the connection is
// redirected to loopback.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, Socket } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { expect, it, onTestFinished, vi } from 'vitest'
import { peersOf } from '../../src/config/values.js'
import { NodeClient } from '../../src/net/node-client.js'
import { tlsOptions } from '../../src/net/outbound.js'

const target = { id: null, address: { host: 'fe80::1%br-0a1b', port: 8080 } }

it.each(['eth0', 'br-0a1b', 'enp3s0.100', '12'])(
  '--raft-peers accepts a link-local address with the zone id %s',
  (card) => {
    const address = `[fe80::1%${card}]:7000`
    expect(peersOf(`node-2:${address}`, '--raft-peers')).toEqual([{ id: 'node-2', address }])
  },
)

it("an HTTP request to a node's IPv6 link-local address connects using the zone id, but omits the zone id from the Host header", async () => {
  const server = createServer(({ headers }, response) => response.end(headers.host)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const loopback = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const { connect } = Socket.prototype
  const dial = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket) {
    return Reflect.apply(connect, this, [loopback]) as Socket
  })
  onTestFinished(() => {
    dial.mockRestore()
    server.close()
  })
  const { text } = await new NodeClient().ask(target, {
    method: 'GET',
    path: '/',
    signal: new AbortController().signal,
  })
  expect(text).toBe('[fe80::1]:8080')
  expect(dial.mock.calls.flat(2)[0]).toMatchObject(target.address)
})

it('an IPv6 link-local address with a zone id matches a TLS certificate that lists the same IP address without a zone id', () => {
  const { checkServerIdentity } = tlsOptions({ ca: undefined, namesNodes: false, takesPlain: false }, target)
  const problem = (subjectaltname: string) => checkServerIdentity?.('', { subjectaltname } as PeerCertificate)
  expect(problem('IP Address:FE80:0:0:0:0:0:0:1')).toBeUndefined()
  expect(problem('IP Address:FE80:0:0:0:0:0:0:2')).toBeInstanceOf(Error)
})
