// Servers that were started without peers, as nodes of a cluster to be: they are taken in as long as nobody has written to them.
import { readdirSync } from 'node:fs'
import { afterEach, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { AtlasProcess, cleanUp, freePorts, temporaryDirectory } from './atlas-process.js'

afterEach(cleanUp)

/** A server that knows of no other. */
async function alone(id: string, ...flags: readonly string[]) {
  const [resp = 0, raft = 0] = await freePorts(2)
  const directory = temporaryDirectory()
  const start = (...more: readonly string[]): AtlasProcess =>
    new AtlasProcess('helios-atlasd.js', [
      `--raft-node-id=${id}`,
      `--listen=127.0.0.1:${resp}`,
      `--raft-addr=127.0.0.1:${raft}`,
      `--data-dir=${directory}`,
      ...flags,
      ...more,
    ])
  const server = start()
  await server.says(/is the LEADER/)
  return { directory, resp, raft, start, server }
}

async function ask(port: number, ...words: readonly string[]): Promise<unknown> {
  const client = await RespClient.connect(port)
  return await client.call(...words).finally(() => client.close())
}

it('joins another cluster by --raft-join after a time alone in which nobody wrote to it', {
  timeout: 180_000,
}, async () => {
  const first = await alone('node-1')
  expect(await ask(first.resp, 'SET', 'k', 'v')).toBe('OK')
  const second = await alone('node-2')
  await second.server.kill()
  const joined = second.start(`--raft-join=127.0.0.1:${first.resp}`)
  await joined.says('Joined the cluster')
  expect(await ask(second.resp, 'GET', 'k')).toBe('v')
  expect(readdirSync(second.directory).filter((name) => name.startsWith('raft.unused-'))).toHaveLength(1)
  await joined.kill()
  // It is a member from now on, whatever the flags say.
  await second.start().says(/Leader is node-/)
  expect(await ask(second.resp, 'GET', 'k')).toBe('v')
})

it('is taken in by RAFT ADD while it runs, if nobody has written to it', { timeout: 180_000 }, async () => {
  const first = await alone('node-1', '--election-timeout=2s')
  expect(await ask(first.resp, 'SET', 'k', 'v')).toBe('OK')
  const [unused, used] = [await alone('node-2'), await alone('node-3')]
  const client = await RespClient.connect(used.resp)
  expect(await client.call('SET', 'mine', '1')).toBe('OK')
  expect(await ask(first.resp, 'RAFT', 'ADD', 'node-2', `127.0.0.1:${unused.raft}`)).toBe('OK')
  expect(await ask(unused.resp, 'GET', 'k')).toBe('v')
  void ask(first.resp, 'RAFT', 'ADD', 'node-3', `127.0.0.1:${used.raft}`).catch(() => {})
  await used.server.says('Peer refused node=node-3 code=RAFT_IDENTITY')
  // Not even its connections notice.
  expect(await client.call('GET', 'mine')).toBe('1')
  client.close()
})
