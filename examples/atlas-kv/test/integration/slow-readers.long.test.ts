// Clients that don't read their replies cost a real server little memory, and don't delay other clients.
import { readFileSync } from 'node:fs'
import { createConnection, type Socket } from 'node:net'
import { afterEach, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

const sockets: Socket[] = []

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await cleanUp()
})

function residentBytes(pid: number | undefined): number {
  return 1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

it.runIf(has('linux'))(
  "the server's memory grows by less than 400 MiB when 60 clients each request 60 MB and never read the reply",
  async () => {
    const [resp = 0, raft] = await freePorts(2)
    const server = new AtlasProcess('helios-atlasd.js', [
      `--data-dir=${tempDirectory()}`,
      `--listen=127.0.0.1:${resp}`,
      `--raft-addr=127.0.0.1:${raft}`,
    ])
    await server.waitForOutput(/is the LEADER/)
    const client = await RespClient.connect(resp)
    await client.call('SET', 'big', 'x'.repeat(1_000_000))
    const before = residentBytes(server.child.pid)
    for (let i = 0; i < 60; i++) {
      const socket = createConnection({ host: '127.0.0.1', port: resp })
      sockets.push(socket.pause())
      socket.on('error', () => {})
      socket.write(`MGET${' big'.repeat(60)}\n`)
    }
    // Connections are served in turn, so by the end the others have been served too.
    for (let i = 0; i < 2_000; i++) expect(await client.call('PING')).toBe('PONG')
    expect(residentBytes(server.child.pid) - before).toBeLessThan(400 * 1024 * 1024)
    client.close()
  },
)
