// Runs the conformance suite on the transport: `node --test socket-transport.test.mjs`.
import { test } from 'node:test'
import { testTransport } from 'helios-raft/testing'
import { SocketTransport } from './socket-transport.mjs'

testTransport(
  async () => ({
    async transport() {
      const transport = new SocketTransport()
      return { transport, address: `127.0.0.1:${await transport.listen(0)}` }
    },
  }),
  test,
)
