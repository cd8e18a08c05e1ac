// Tests which address a process announces when it joins through a member on its own machine, while another member runs
// elsewhere. Machines, routes and DNS are mocked: every socket is really on loopback.
import dgram from 'node:dgram'
import dns from 'node:dns'
import { EventEmitter } from 'node:events'
import { Socket } from 'node:net'
import { memoryStorage, type RaftStorage } from 'helios-raft'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { TCP_CLASS } from '../../../../src/cluster/startup/resolve-options.js'
import { isLoopbackHost, type TcpTransportOptions } from '../../../../src/transports/tcp/options.js'
import { platformOf, TCP_PLATFORM, type TcpPlatform } from '../../../../src/transports/tcp/platform.js'
import { TcpTransport } from '../../../../src/transports/tcp/transport.js'
import { poll } from '../../../support/poll.mjs'

// `HERE` is the address of the worker's machine, whose own name resolves to 127.0.1.1. `THERE` is the other machine's
// address.
const HERE = '192.0.2.1'
const THERE = '192.0.2.2'
const SECRET = { secret: 'a secret that is long enough for the tests' }

/** For each listening port, the mock machine that owns it and the host that it is bound to. */
let bound: Map<number, { readonly machine: string; readonly host: string }>
let running: Cluster[]
let warnings: string[]

/** A mock UDP socket that reports which local address the worker's machine would use to reach a destination. */
class RouteSocket extends EventEmitter {
  #source = ''

  connect(_: number, host: string): void {
    this.#source = isLoopbackHost(host) ? '127.0.0.1' : HERE
    queueMicrotask(() => this.emit('connect'))
  }

  address(): object {
    return { address: this.#source }
  }

  close(): void {}
}

function platformOn(machine: string): TcpPlatform {
  const system = platformOf({})
  return {
    ...system,
    async listen({ host }, onSocket) {
      const server = await system.listen({ host: '127.0.0.1', port: 0 }, onSocket)
      bound.set(server.port, { machine, host })
      return server
    },
    connect({ host, port }) {
      const target = bound.get(port)
      const isReached = target?.machine === machine || (target?.host === host && !isLoopbackHost(host))
      const refusal = Object.assign(new Error('connection refused'), { code: 'ECONNREFUSED' })
      return isReached ? system.connect({ host: '127.0.0.1', port }) : new Socket().destroy(refusal)
    },
  }
}

async function open(id: string, machine: string, options: ClusterOptions): Promise<Cluster> {
  class Tcp extends TcpTransport {
    constructor(given: TcpTransportOptions) {
      super({ ...given, [TCP_PLATFORM]: platformOn(machine) } as TcpTransportOptions)
    }
  }
  const warn = (_: object, text: string): void => void warnings.push(`${id}: ${text}`)
  const node = {
    logger: { debug() {}, info() {}, warn, error: warn },
    electionTimeoutMs: 500,
    heartbeatIntervalMs: 100,
  }
  const cluster = await openCluster({ id, node, ...options, [TCP_CLASS]: Tcp } as ClusterOptions)
  running.push(cluster)
  return cluster
}

const portOf = ({ node }: Cluster): string => node.status().address!.replace(/^.*:/, '')
const hostsOn = (machine: string): string[] =>
  [...bound.values()].flatMap((each) => (each.machine === machine ? each.host : []))
const addressOfWorker = ({ node }: Cluster): string | undefined =>
  node.status().configuration.members.find(({ id }) => id === 'worker')?.address

/** Starts a leader on one machine and a learner on the other. Returns the leader, and the port of the member on `HERE`. */
async function startMembers(leaderOn: string, security: ClusterOptions): Promise<{ leader: Cluster; port: string }> {
  const leader = await open('a', leaderOn, { ...security, storage: memoryStorage(), listen: `${leaderOn}:0` })
  const other = leaderOn === HERE ? THERE : HERE
  const learner = await open('b', other, { ...security, join: `${leaderOn}:${portOf(leader)}`, listen: `${other}:0` })
  await poll(() => learner.health().ready)
  return { leader, port: portOf(leaderOn === HERE ? leader : learner) }
}

beforeEach(() => {
  bound = new Map()
  running = []
  warnings = []
  vi.spyOn(dgram, 'createSocket').mockImplementation(() => new RouteSocket() as never)
  const systemLookup = dns.lookup as (...given: unknown[]) => void
  const lookup = (host: string, ...rest: unknown[]): void =>
    systemLookup({ 'this-machine': '127.0.1.1', localhost: '127.0.0.1' }[host] ?? host, ...rest)
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
})

afterEach(async () => {
  await Promise.all(running.map(({ node }) => node.stop({ transferMs: 0 })))
  vi.restoreAllMocks()
})

it.each([
  ['this-machine', THERE],
  ['localhost', THERE],
  ['[::1]', HERE],
])(
  'a worker with a secret that joins through %s is added at its network address when the leader is on %s',
  async (host, leaderOn) => {
    const { leader, port } = await startMembers(leaderOn, SECRET)
    const worker = await open('worker', HERE, { ...SECRET, join: `${host}:${port}` })
    await poll(() => worker.health().ready)
    expect([addressOfWorker(leader), worker.node.status().address]).toEqual(Array(2).fill(`${HERE}:${portOf(worker)}`))
  },
)

it('a worker with a disk that joined through a member on the same machine announces its new network address after a restart', async () => {
  const { leader, port } = await startMembers(THERE, SECRET)
  const storage: RaftStorage = memoryStorage()
  const options = { ...SECRET, storage, votes: false, join: `this-machine:${port}` }
  const first = await open('worker', HERE, options)
  await poll(() => first.health().ready)
  await first.close()
  const second = await open('worker', HERE, options)
  await poll(() => addressOfWorker(leader) === `${HERE}:${portOf(second)}`)
})

it('a worker stays on loopback if all members are on its machine', async () => {
  const leader = await open('a', HERE, { ...SECRET, storage: memoryStorage(), listen: `${HERE}:0` })
  const worker = await open('worker', HERE, { ...SECRET, join: `this-machine:${portOf(leader)}` })
  await poll(() => worker.health().ready)
  expect(hostsOn(HERE)).toEqual([HERE, '127.0.0.1'])
})

it.each([{}, { insecure: true }])(
  'a worker without credentials (%j) stays on loopback, and logs the cause and the fix',
  async (security) => {
    const { port } = await startMembers(THERE, { insecure: true })
    await open('worker', HERE, { ...security, join: `this-machine:${port}` })
    await poll(() =>
      warnings.some((line) => /^worker: .*loopback only.*neither secret nor tls.*listen: '192.0.2.1:0'/.test(line)),
    )
    expect(hostsOn(HERE)).toEqual([HERE, '127.0.0.1'])
  },
)
