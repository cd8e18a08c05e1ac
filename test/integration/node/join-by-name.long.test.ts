// A process joins through a DNS name with several addresses: a member's, its own, one that refuses connections and one
// that never responds.
import dns from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import os from 'node:os'
import { type Logger, memoryStorage } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, it, onTestFinished, vi } from 'vitest'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { makeAuthority, tlsFor } from '../tcp/certificates.js'

const MEMBER = '127.0.0.1'
const OWN = '127.0.0.2'
const REFUSING = '127.0.0.3'
const SILENT = '127.0.0.4'
const secret = 'known to the processes of these tests'

function publish(names: Readonly<Record<string, readonly string[]>>): void {
  const original = dns.lookup
  const lookup = (host: string, options: object, done: (error: Error | null, found?: object[]) => void): void => {
    if (host.startsWith('127.')) return original(host, options, done as never)
    const found = names[host]?.map((address) => ({ address, family: 4 }))
    process.nextTick(done, found === undefined ? new Error('ENOTFOUND') : null, found)
  }
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
  // Whatever goes wrong, nothing listens beyond loopback.
  vi.spyOn(os, 'networkInterfaces').mockReturnValue({})
  onTestFinished(() => void vi.restoreAllMocks())
}

/** Starts a server that accepts connections and never responds. */
async function silentServer(): Promise<{ readonly port: number; readonly sockets: readonly Socket[] }> {
  const sockets: Socket[] = []
  const server = createServer((socket) => sockets.push(socket.resume().on('error', () => {}))).listen(0, SILENT)
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return { port: (server.address() as AddressInfo).port, sockets }
}

async function open(options: ClusterOptions, lines: string[] = []): ReturnType<typeof openCluster> {
  const note = (fields: object, text: string): void => void lines.push(`${text} ${JSON.stringify(fields)}`)
  const logger: Logger = { debug: note, info: note, warn: note, error: note }
  const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger, ...options.node }
  const cluster = await openCluster({ ...options, node })
  onTestFinished(() => cluster.close())
  return cluster
}

it.runIf(has('linux')).each(['a secret', 'certificates'])(
  'a process that authenticates with %s joins through a DNS name with several addresses, without waiting for an unresponsive address to time out',
  async (way) => {
    const authority = await makeAuthority()
    const credentials = async (id: string) => (way === 'a secret' ? { secret } : { tls: await tlsFor(id, authority) })
    const { port, sockets } = await silentServer()
    publish({ 'core.test': [SILENT, REFUSING, MEMBER] })
    const first = await open({
      id: 'a',
      storage: memoryStorage(),
      listen: `${MEMBER}:${port}`,
      ...(await credentials('a')),
    })
    await first.sync()
    const later = await open({ id: 'b', join: `core.test:${port}`, ...(await credentials('b')) })
    await later.map('any').set('key', 1)
    expect(sockets.map(({ readableEnded }) => readableEnded)).toEqual([false])
    expect(later.node.status().address).toMatch(/^127\.0\.0\.1:/)
  },
)

it.runIf(has('linux'))(
  "a process that joins through a DNS name logs no error when the name also resolves to the process's own address",
  async () => {
    const { port } = await silentServer()
    publish({ 'core.test': [OWN, MEMBER], 'b.test': [OWN] })
    const transport = new TcpTransport({ listen: `${OWN}:${port}`, secret })
    const lines: string[] = []
    const node = { addresses: { b: `b.test:${port}` } }
    const later = await open({ id: 'b', join: `core.test:${port}`, transport, node }, lines)
    await poll(async () => lines.some((line) => line.includes('Not added')))
    expect(lines.filter((line) => line.includes('Not added'))).toEqual([expect.stringContaining('ECONNREFUSED')])
    expect(await transport.whoIsAt(`${OWN}:${port}`)).toBe('b')
    expect(transport.counters.rejectedHellos).toBe(0)

    await open({ id: 'a', storage: memoryStorage(), listen: `${MEMBER}:${port}`, secret })
    await later.node.ready()
    await later.close()
  },
)
