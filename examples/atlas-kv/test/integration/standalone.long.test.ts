// Servers first started without peers can still join a cluster later, as long as no client has written to them.
import { readdirSync } from 'node:fs'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

afterEach(cleanUp)

/** Starts a standalone server. */
async function startStandalone(id: string, ...flags: readonly string[]) {
  const [resp = 0, raft = 0] = await freePorts(2)
  const directory = tempDirectory()
  const start = (...more: readonly string[]): AtlasProcess =>
    new AtlasProcess('helios-atlasd.js', [
      `--raft-node-id=${id}`,
      `--listen=127.0.0.1:${resp}`,
      `--raft-addr=127.0.0.1:${raft}`,
      `--data-dir=${directory}`,
      ...more,
    ])
  const server = start(...flags)
  await server.waitForOutput(/is the LEADER/)
  return { directory, resp, raft, start, server }
}

/** Starts a standalone server whose directory already holds the key `k`. */
async function startWritten(id: string, ...flags: readonly string[]) {
  const single = await startStandalone(id, '--raft=false', ...flags)
  expect(await ask(single.resp, 'SET', 'k', 'v')).toBe('OK')
  await single.server.kill()
  const server = single.start(...flags)
  await server.waitForOutput(/is the LEADER/)
  return { ...single, server }
}

async function ask(port: number, ...words: readonly string[]): Promise<unknown> {
  const client = await RespClient.connect(port)
  return await client.call(...words).finally(() => client.close())
}

it('a standalone server that was never written to can join another cluster with --raft-join', {
  timeout: 180_000,
}, async () => {
  const first = await startWritten('node-1')
  const second = await startStandalone('node-2')
  await second.server.kill()
  const joined = second.start(`--raft-join=127.0.0.1:${first.resp}`)
  await joined.waitForOutput('Joined the cluster')
  expect(await ask(second.resp, 'GET', 'k')).toBe('v')
  expect(readdirSync(second.directory).filter((name) => name.startsWith('raft.unused-'))).toHaveLength(1)
  await joined.kill()
  // From now on it is a member, regardless of its flags.
  await second.start().waitForOutput(/Leader is node-/)
  expect(await ask(second.resp, 'GET', 'k')).toBe('v')
})

/** Prepares three nodes that can each be started with or without peers. */
async function threeNodes() {
  const ports = await freePorts(6)
  const nodes = [1, 2, 3].map((n) => ({ id: `node-${n}`, resp: ports[n - 1] ?? 0, raft: ports[n + 2] ?? 0 }))
  return nodes.map(({ id, resp, raft }) => {
    const directory = tempDirectory()
    const line = [`-data-dir=${directory}`, `-listen=127.0.0.1:${resp}`, '-raft=true', `-raft-node-id=${id}`]
    line.push(`-raft-addr=127.0.0.1:${raft}`, `-raft-data-dir=${directory}/raft`)
    const others = nodes.filter((other) => other.id !== id).map((other) => `${other.id}:127.0.0.1:${other.raft}`)
    return {
      resp,
      setAside: () => readdirSync(directory).filter((name) => name.startsWith('raft.unused-')).length,
      alone: () => new AtlasProcess('helios-atlasd.js', line),
      withPeers: () => new AtlasProcess('helios-atlasd.js', [...line, `-raft-peers=${others.join(',')}`]),
    }
  }) as [Listed, Listed, Listed]
}

interface Listed {
  readonly resp: number
  setAside(): number
  alone(): AtlasProcess
  withPeers(): AtlasProcess
}

async function expectOneCluster(nodes: readonly Listed[], servers: readonly AtlasProcess[]): Promise<void> {
  for (const server of servers) await server.waitForOutput(/voters=node-1,node-2,node-3 /)
  for (const { resp } of nodes) await poll(async () => /raft_ready:1/.test(String(await ask(resp, 'RAFT', 'STATUS'))))
  for (const [i, { resp }] of nodes.entries()) expect(await ask(resp, 'INCR', 'n')).toBe(i + 1)
}

describe('adding --raft-peers after a standalone start', { timeout: 180_000 }, () => {
  it('three unused standalone servers form one cluster when restarted with --raft-peers', async () => {
    const nodes = await threeNodes()
    for (const server of nodes.map((node) => node.alone())) {
      await server.waitForOutput(/is the LEADER/)
      await server.kill('SIGINT')
    }
    await expectOneCluster(
      nodes,
      nodes.map((node) => node.withPeers()),
    )
    expect(nodes.map((node) => node.setAside())).toEqual([1, 1, 1])
    // Members publish their client addresses after they are ready, and atlasctl takes them from the node that it asks.
    await poll(async () => {
      const members = String(await ask(nodes[1].resp, 'RAFT', 'NODES'))
      return nodes.every(({ resp }) => members.includes(` resp=127.0.0.1:${resp} `))
    })
    const status = new AtlasProcess('atlasctl.js', ['status', `--addr=127.0.0.1:${nodes[1].resp}`])
    expect([(await status.exited).code, status.stdout]).toEqual([0, expect.stringContaining('healthy: all 3 members')])
  })

  it('if two of three nodes were started without --raft-peers, the logs advise adding the flag, and the cluster forms once the first node restarts with the flag', async () => {
    const nodes = await threeNodes()
    const [first, second, third] = nodes
    const called = first.alone()
    const other = second.alone()
    for (const server of [called, other]) await server.waitForOutput(/Configuration committed.* index=5/)
    const waiting = third.withPeers()
    await called.waitForOutput(
      /Waiting to be added to the cluster.*start it again on the same --data-dir with them as its peers/,
    )
    await waiting.waitForOutput('it was started without --raft-peers, start it again with that list')
    expect(called.stdout).not.toContain('start it without --raft-peers')
    await called.kill('SIGINT')
    await expectOneCluster(nodes, [first.withPeers(), other, waiting])
  })
})

// Atlas KV promise: separate starts
it('RAFT ADD adds a running standalone server only if it was never written to', { timeout: 180_000 }, async () => {
  const first = await startWritten('node-1', '--election-timeout=2s')
  const unused = await startStandalone('node-2')
  const used = await startWritten('node-3')
  const client = await RespClient.connect(used.resp)
  expect(await client.call('SET', 'mine', '1')).toBe('OK')
  expect(await ask(first.resp, 'RAFT', 'ADD', 'node-2', `127.0.0.1:${unused.raft}`)).toBe('OK')
  expect(await ask(unused.resp, 'GET', 'k')).toBe('v')
  void ask(first.resp, 'RAFT', 'ADD', 'node-3', `127.0.0.1:${used.raft}`).catch(() => {})
  await used.server.waitForOutput('Peer refused node=node-3 code=RAFT_IDENTITY')
  // Its client connections are unaffected.
  expect(await client.call('GET', 'mine')).toBe('1')
  client.close()
})
