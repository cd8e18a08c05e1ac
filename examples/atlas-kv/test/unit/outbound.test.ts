// A dial to a node that is down may connect to itself, and must not keep that node from listening again.
import { describe, expect, it } from 'vitest'
import { NodeClient } from '../../src/net/node-client.js'
import { dial } from '../../src/net/outbound.js'
import { has } from '../../../../test/support/facilities.js'
import { lingersOn, selfConnectingPort } from '../../../../test/support/self-connections.js'

const targetAt = (port: number) => ({ address: { host: '127.0.0.1', port }, id: null })

describe.runIf(has('linux')).each([
  ['without TLS', null],
  ['with TLS', { ca: undefined, namesNodes: false, takesPlain: true }],
])('%s', (_, trust) => {
  it('a RESP dial that connects to itself is refused, and leaves no TIME-WAIT', async () => {
    const port = await selfConnectingPort()
    await expect(dial(trust, targetAt(port))).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    expect(lingersOn(port)).toBe(false)
  })

  it('an HTTP request that connects to itself is refused, and leaves no TIME-WAIT', async () => {
    const port = await selfConnectingPort()
    const client = new NodeClient({ trust: () => trust, key: async () => null })
    const request = { method: 'GET', path: '/version', signal: new AbortController().signal }
    await expect(client.ask(targetAt(port), request)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    expect(lingersOn(port)).toBe(false)
  })
})
