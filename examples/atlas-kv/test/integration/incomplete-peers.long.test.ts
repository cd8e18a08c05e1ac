// Three real servers whose HELIOS_RAFT_PEERS are incomplete form one cluster in any start order, and a restart or a
// lost disk doesn't create a second one (H49, H112, H113).
import { rmSync } from 'node:fs'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { readBootstrapRecord } from '../../src/server/bootstrap-record.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, createSecuritySettings, freePorts, poll } from './atlas-process.js'

afterEach(cleanUp)

/** For each of the three nodes, the node numbers that its HELIOS_RAFT_PEERS lists. */
type Lists = readonly [readonly number[], readonly number[], readonly number[]]
const NONE_ON_FIRST: Lists = [[], [1, 3], [1, 2]]
const SAME_LINE: Lists = [
  [2, 3],
  [2, 3],
  [2, 3],
]
/** Start orders in which node-1 comes first, second and last. */
const ORDERS = ['123', '312', '231']

interface Server {
  readonly directory: string
  /** The server's most recently started process. */
  readonly process: AtlasProcess
  start(...flags: readonly string[]): Promise<void>
  /** Kills the process and deletes its directory. */
  wipe(): Promise<void>
  /** Sends a command to the server, and resolves to the reply or to the error's text. */
  ask(...words: readonly string[]): Promise<unknown>
}

async function serversWith(lists: Lists): Promise<readonly [Server, Server, Server]> {
  const ports = await freePorts(6)
  const serverOf = (number: number): Server => {
    const directory = tempDirectory()
    const resp = ports[number + 2] ?? 0
    const line = [`-data-dir=${directory}`, `-listen=127.0.0.1:${resp}`, `-raft-node-id=node-${number}`]
    line.push(`-raft-addr=127.0.0.1:${ports[number - 1]}`, `-raft-data-dir=${directory}/raft`)
    const peers = lists[number - 1]?.map((peer) => `node-${peer}:127.0.0.1:${ports[peer - 1]}`).join() ?? ''
    let process: AtlasProcess
    return {
      directory,
      get process() {
        return process
      },
      start(...flags) {
        const env = peers === '' ? {} : { HELIOS_RAFT_PEERS: peers }
        process = new AtlasProcess('helios-atlasd.js', [...line, ...flags], { env })
        return process.waitForOutput('Serving clients')
      },
      async wipe() {
        await process.kill()
        rmSync(directory, { recursive: true })
      },
      ask: (...words) => ask(resp, words).catch(String),
    }
  }
  return [serverOf(1), serverOf(2), serverOf(3)]
}

async function ask(port: number, words: readonly string[]): Promise<unknown> {
  const client = await RespClient.connect(port)
  const reply = await client.call(...words).finally(() => client.close())
  return reply instanceof Error ? String(reply) : reply
}

const hasAllVoters = (server: Server): Promise<unknown> =>
  poll(async () => /raft_voters:3\r\n[^]*raft_ready:1|raft_ready:1[^]*raft_voters:3/.test(await statusOf(server)))
const statusOf = async (server: Server): Promise<string> => String(await server.ask('RAFT', 'STATUS'))

/** Checks that the servers form one cluster: each reads what the previous server wrote. */
async function expectOneCluster(servers: readonly Server[]): Promise<void> {
  for (const server of servers) await hasAllVoters(server)
  const first = Number(await servers[0]?.ask('GET', 'n'))
  for (const [at, server] of servers.entries()) expect(await server.ask('INCR', 'n')).toBe(first + at + 1)
}

/** Starts a cluster, and sets the key `k` to the value `kept`. */
async function runningCluster(lists: Lists): Promise<readonly [Server, Server, Server]> {
  const servers = await serversWith(lists)
  await Promise.all(servers.map((server) => server.start()))
  await expectOneCluster(servers)
  expect(await servers[1].ask('SET', 'k', 'kept')).toBe('OK')
  for (const server of servers) expect(await server.ask('GET', 'k')).toBe('kept')
  return servers
}

async function expectNoWrite(server: Server): Promise<void> {
  expect(await server.ask('SET', 'k', 'lost')).toMatch(/CLUSTERDOWN/)
}

describe.each([
  ['node-1 has no peers, and the others list each other and it', NONE_ON_FIRST],
  ['all three have the same peers, node-2 and node-3', SAME_LINE],
])('%s', { timeout: 180_000 }, (_, lists) => {
  it.each(ORDERS)(
    'three servers with incomplete peer lists form one cluster when started in the order %s',
    async (order) => {
      const servers = await serversWith(lists)
      for (const number of order) await servers[Number(number) - 1]?.start()
      await expectOneCluster(servers)
    },
  )

  it('three servers with incomplete peer lists form one cluster over TLS', async () => {
    const servers = await serversWith(lists)
    const { directory } = await createSecuritySettings()
    for (const [at, server] of servers.entries()) {
      const files = [`--tls-cert=${directory}/node-${at + 1}.crt`, `--tls-key=${directory}/node-${at + 1}.key`]
      await server.start(...files, `--tls-ca=${directory}/ca.crt`)
    }
    for (const { process } of servers) await process.waitForOutput(/voters=(node-\d,){2}node-\d /)
  })

  it('after all servers are killed, node-1 accepts no write until the others have restarted too, and the cluster keeps its data', async () => {
    const servers = await runningCluster(lists)
    const [first, ...others] = servers
    for (const { process } of servers) await process.kill()
    await first.start()
    await expectNoWrite(first)
    for (const server of others) await server.start()
    await expectOneCluster(servers)
    expect(await first.ask('GET', 'k')).toBe('kept')
  })

  it('a member that lost its disk serves no read or write, and gets its data back once it is removed and added again', async () => {
    const servers = await runningCluster(lists)
    const [first, second] = servers
    const address = /node-1 .*?(127\.0\.0\.1:\d+)/.exec(String(await second.ask('RAFT', 'NODES')))?.[1] ?? ''
    await first.wipe()
    // Send requests as soon as the process starts, so that some arrive before the cluster contacts the node.
    const started = first.start()
    const answers: unknown[] = []
    await poll(async () => {
      answers.push(...(await Promise.all([first.ask('GET', 'k'), first.ask('SET', 'k', 'lost')])))
      return !/LOADING|ECONN|closed/.test(String(answers.at(-1)))
    })
    await started
    expect(answers.filter((answer) => answer === null || answer === 'OK')).toEqual([])
    expect(answers.at(-1)).toMatch(/CLUSTERDOWN/)
    await first.process.waitForOutput('Send RAFT REMOVE node-1 to a member')
    await poll(async () => (await second.ask('RAFT', 'REMOVE', 'node-1')) === 'OK')
    if (lists === NONE_ON_FIRST) expect(await second.ask('RAFT', 'ADD', 'node-1', address)).toBe('OK')
    await expectOneCluster(servers)
    expect(await first.ask('GET', 'k')).toBe('kept')
  })

  it('when two of three members lose their disks, those two create no new cluster', async () => {
    const [first, second, third] = await runningCluster(lists)
    await Promise.all([first.wipe(), second.wipe(), third.process.kill()])
    await second.start()
    await first.start()
    await Promise.all([expectNoWrite(first), expectNoWrite(second)])
    await third.start()
    await third.process.waitForOutput(/Peer refused.*wiped/)
    await Promise.all([first, second, third].map(expectNoWrite))
    for (const server of [first, second]) expect(await statusOf(server)).toMatch(/raft_voters:0\r/)
  })
})

describe('a node without peers', { timeout: 180_000 }, () => {
  it('a member without --raft-peers never runs standalone, even after a restart, once its cluster has refused it for having lost its disk', async () => {
    const [first, ...others] = await runningCluster(NONE_ON_FIRST)
    await first.wipe()
    await first.start()
    await first.process.waitForOutput('Send RAFT REMOVE node-1 to a member')
    for (const { process } of [first, ...others]) await process.kill()
    await first.start()
    await expectNoWrite(first)
  })

  it('a member without --raft-peers keeps its cluster, and no new cluster forms, when the other two members lose their disks', async () => {
    const [first, ...others] = await runningCluster(NONE_ON_FIRST)
    for (const server of others) await server.wipe()
    for (const server of others) await server.start()
    for (const { process } of others) await process.waitForOutput('Waiting to be added')
    await Promise.all(others.map(expectNoWrite))
    for (const server of others) expect(await statusOf(server)).toMatch(/raft_voters:0\r/)
    expect(await statusOf(first)).toMatch(/raft_voters:3\r/)
  })

  it('a node without --raft-peers persists the bootstrap list that its peers send, and logs the flag to add', async () => {
    const [first] = await runningCluster(NONE_ON_FIRST)
    expect(readBootstrapRecord(first.directory)?.map(({ id }) => id)).toEqual(['node-1', 'node-2', 'node-3'])
    expect(first.process.stdout).toMatch(/Add --raft-peers node-2:127\.0\.0\.1:\d+,node-3:127\.0\.0\.1:\d+ to its/)
  })

  it('a standalone node that was written to before its peers started keeps its data, and the peers create no cluster', async () => {
    const [first, ...others] = await serversWith(NONE_ON_FIRST)
    await first.start('--raft=false')
    expect(await first.ask('SET', 'k', 'kept')).toBe('OK')
    await first.process.kill()
    await first.start()
    for (const server of others) await server.start()
    await Promise.all(others.map(expectNoWrite))
    expect(await first.ask('GET', 'k')).toBe('kept')
  })
})

describe('a node that its peers leave out', { timeout: 180_000 }, () => {
  it("a node that is missing from its peers' --raft-peers lists joins their running cluster, and doesn't rejoin after it is removed", async () => {
    const servers = await serversWith(SAME_LINE)
    const [first, second, third] = servers
    await Promise.all([second.start(), third.start()])
    await poll(async () => (await second.ask('SET', 'k', 'kept')) === 'OK')
    await first.start()
    await expectOneCluster(servers)
    expect(await first.ask('GET', 'k')).toBe('kept')
    await poll(async () => (await second.ask('RAFT', 'REMOVE', 'node-1')) === 'OK')
    await first.process.kill()
    await first.start()
    await expectNoWrite(first)
    expect(await statusOf(second)).toMatch(/raft_voters:2\r/)
  })

  it("a node that is missing from its peers' --raft-peers lists can't join their cluster without the cluster's password", async () => {
    const [first, ...others] = await serversWith(SAME_LINE)
    const { directory } = await createSecuritySettings()
    for (const server of others) await server.start(`--requirepass-file=${directory}/password`)
    await first.start()
    await first.process.waitForOutput('the cluster has a password, and this node has none')
    await expectNoWrite(first)
    await first.process.kill()
    await first.start(`--requirepass-file=${directory}/password`)
    await first.process.waitForOutput('Joined the cluster')
  })

  it('a member keeps its original cluster when its peers all lose their disks and create an empty cluster', async () => {
    const [first, ...others] = await runningCluster(SAME_LINE)
    await first.process.kill()
    for (const server of others) await server.wipe()
    for (const server of others) await server.start()
    await poll(async () => (await others[0].ask('SET', 'k', 'new')) === 'OK')
    await first.start()
    await first.process.waitForOutput('Detected another cluster with the same id')
    await expectNoWrite(first)
    expect(await statusOf(first)).toMatch(/raft_voters:3\r/)
    expect(await statusOf(others[0])).toMatch(/raft_voters:2\r/)
  })
})

it.each<[Lists]>([[[[], [1, 3], [2]]], [[[2, 3], [1], [1, 2]]], [[[2, 3], [3], [1, 2]]]])(
  'servers with the contradictory peer lists %j create no cluster',
  { timeout: 180_000 },
  async (lists) => {
    const servers = await serversWith(lists)
    for (const server of servers.toReversed()) await server.start()
    await Promise.all(servers.map(expectNoWrite))
    for (const server of servers) expect(await statusOf(server)).toMatch(/raft_voters:0\r/)
  },
)

describe('a new server without peers', () => {
  it('the first clients of a new single node wait while it checks for an existing cluster, and are then served', async () => {
    const [server] = await serversWith([[], [], []])
    const [http] = await freePorts(1)
    const started = server.start('--raft=false', `--http=127.0.0.1:${http}`)
    const url = `http://127.0.0.1:${http}`
    await poll(() => fetch(`${url}/version`).then(Boolean, () => false))
    const put = fetch(`${url}/kv/other`, { method: 'PUT', body: '{"value":"v"}' })
    expect([await server.ask('SET', 'k', 'v'), (await put).status]).toEqual(['OK', 201])
    await started
  })
})
