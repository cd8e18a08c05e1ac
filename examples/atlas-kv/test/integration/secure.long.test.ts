// Three nodes with TLS on every port and a password: Redis clients and curl work, unauthenticated clients don't, and
// certificates are rotated during writes without losing a connection.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { connect as connectPlain } from 'node:net'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { Redis } from 'ioredis'
import { createClient } from 'redis'
import { afterEach, describe, expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { fillDirectory } from '../../../../test/support/certificates.js'
import { AtlasCluster, cleanUp, type SecuritySettings, createSecuritySettings } from './atlas-process.js'

const clients: Redis[] = []

afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect()
  await cleanUp()
})

/** Returns a client that never reconnects, so that a lost connection is noticed. */
function ioredis(port: number, { ca, password }: SecuritySettings): Redis {
  const client = new Redis({ host: '127.0.0.1', port, password, tls: { ca }, retryStrategy: () => null })
  clients.push(client)
  return client
}

/** Returns the serial number of the certificate that new clients see. */
async function serialAt(port: number, { ca }: SecuritySettings): Promise<string> {
  const socket = connectTls({ host: '127.0.0.1', port, ca })
  await new Promise((resolve, reject) => socket.once('secureConnect', resolve).once('error', reject))
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber
}

describe('a cluster with TLS on every port and a password', () => {
  // Atlas KV promise: clients with TLS
  it('ioredis, node-redis, redis-cli and curl work with TLS and a password', { timeout: 180_000 }, async () => {
    const by = await createSecuritySettings()
    const cluster = await AtlasCluster.start([], by)
    const [one, two, three] = cluster.nodes.map(({ resp }) => resp)
    expect(await ioredis(one ?? 0, by).set('k', 'v')).toBe('OK')
    const nodeRedis = createClient({
      password: by.password,
      socket: { host: '127.0.0.1', port: two ?? 0, tls: true, ca: by.ca },
    })
    await nodeRedis.connect()
    expect(await nodeRedis.get('k')).toBe('v')
    nodeRedis.destroy()
    if (!has('redisTools') || !has('curl')) return
    const ca = join(by.directory, 'ca.crt')
    const run = (program: string, ...args: string[]) =>
      String(spawnSync(program, args, { env: { ...process.env, REDISCLI_AUTH: by.password } }).stdout).trim()
    expect(run('redis-cli', '-p', String(three), '--tls', '--cacert', ca, 'GET', 'k')).toBe('v')
    const address = `127.0.0.1:${cluster.nodes[0]?.http}/kv/k`
    const curl = (...args: string[]) => run('curl', '-s', '--cacert', ca, ...args)
    expect(curl('-u', `default:${by.password}`, `https://${address}`)).toContain('"value":"v"')
    expect(curl(`https://${address}`)).toContain('UNAUTHORIZED')
    expect(curl(`http://${address}`)).toContain('takes TLS only')
  })

  // Atlas KV promise: refusals are logged
  it('a plaintext connection to the Raft port is refused, and the reason is logged', async () => {
    const cluster = await AtlasCluster.start([], await createSecuritySettings())
    const { id, raft } = cluster.node('node-1')
    const stranger = connectPlain(raft, '127.0.0.1', () => void stranger.write('HELR'))
    await cluster.processes.get(id)?.waitForOutput('it does not use TLS')
    stranger.destroy()
  })

  // Atlas KV promise: switch to TLS
  it('a plaintext cluster migrates to TLS node by node, and every node accepts writes at each step', {
    timeout: 360_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    const by = await createSecuritySettings()
    let count = 0
    for (const extra of [['--insecure'], []]) {
      cluster.protect(by, extra)
      for (const { id } of cluster.nodes) {
        await cluster.kill(id, 'SIGTERM')
        cluster.startNode(id)
        await cluster.ready()
        for (const { resp } of cluster.nodes) {
          const client = await cluster.connect(resp)
          expect(await client.call('INCR', 'n')).toBe(++count)
          client.close()
        }
      }
    }
    expect(count).toBe(18)
  })

  // Atlas KV promise: clients with TLS
  it('certificates are rotated during writes without losing a connection', { timeout: 180_000 }, async () => {
    const by = await createSecuritySettings()
    const cluster = await AtlasCluster.start([], by)
    const ports = cluster.nodes.map(({ resp }) => resp)
    const { currentTerm } = await cluster.status('node-1')
    const before = await Promise.all(ports.map((port) => serialAt(port, by)))
    const writers = ports.map((port) => ioredis(port, by))
    const lost: string[] = []
    let acknowledged = 0
    let isOver = false
    const writing = writers.map(async (client, at) => {
      client.on('close', () => void lost.push(`connection to node ${at + 1}`))
      while (!isOver) {
        await client.incr('n')
        acknowledged += 1
      }
    })
    await fillDirectory({ directory: by.directory, nodes: ['node-1', 'node-2', 'node-3'], days: 1, newKeys: true })
    await Promise.all([...cluster.processes.values()].map((node) => node.waitForOutput('New certificate')))
    const after = await Promise.all(ports.map((port) => serialAt(port, by)))
    expect(after.filter((serial, at) => serial === before[at])).toEqual([])
    const target = acknowledged + 100
    while (acknowledged < target) await Promise.race(writers.map((client) => client.ping()))
    expect(lost).toEqual([])
    isOver = true
    await Promise.all(writing)
    expect(Number(await writers[0]?.get('n'))).toBe(acknowledged)
    expect((await cluster.status('node-1')).currentTerm).toBe(currentTerm)
    expect(readFileSync(join(by.directory, 'ca.crt'), 'utf8')).toBe(by.ca)
  })
})
