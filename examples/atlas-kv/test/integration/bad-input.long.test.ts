// What a server prints when it can't start or is asked to stop: one line with the problem, its location and the fix.
// The exit code is 2 for usage errors and 1 otherwise.
import { existsSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

const servers: Server[] = []

afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))))
  await cleanUp()
})

async function takenPort(): Promise<number> {
  const server = createServer()
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

/** Starts a single-node server on free ports. */
async function single(directory: string, ...args: string[]): Promise<AtlasProcess> {
  const [resp, raft] = await freePorts(2)
  const given = (name: string): boolean => args.some((arg) => arg.startsWith(`--${name}`))
  return new AtlasProcess('helios-atlasd.js', [
    `--data-dir=${directory}`,
    ...(given('listen') ? [] : [`--listen=127.0.0.1:${resp}`]),
    ...(given('raft-addr') ? [] : [`--raft-addr=127.0.0.1:${raft}`]),
    ...args,
  ])
}

async function fails(server: AtlasProcess, code: number, ...texts: (string | RegExp)[]): Promise<void> {
  expect(await server.exited, server.stderr).toEqual({ code, signal: null })
  for (const text of texts) expect(server.stderr).toMatch(text)
  expect(server.stderr).toMatch(/^[^\n]+\n$/)
}

describe('helios-atlasd', () => {
  it('the helios-atlasd server exits if the IPC channel to its parent process closes during startup', async () => {
    const server = new AtlasProcess('helios-atlasd.js', [`--data-dir=${tempDirectory()}`, '--listen=127.0.0.1:0'])
    server.child.disconnect()
    expect(await server.exited).toEqual({ code: 0, signal: null })
  })

  it('helios-atlasd rejects an unknown flag and suggests the closest one', async () => {
    await fails(new AtlasProcess('helios-atlasd.js', ['--raft-pers=x']), 2, /did you mean --raft-peers\?/)
  })

  it('helios-atlasd rejects a malformed peer list in HELIOS_RAFT_PEERS', async () => {
    const server = new AtlasProcess('helios-atlasd.js', ['-raft-node-id', 'n1'], {
      env: { HELIOS_RAFT_PEERS: 'node-2' },
    })
    await fails(server, 2, /HELIOS_RAFT_PEERS holds "node-2"/)
  })

  it('helios-atlasd prints its version and help', async () => {
    for (const [flag, text] of [
      ['-version', /^helios-atlasd \d+\.\d+\.\d+\n$/],
      ['--help', /--raft-peers LIST/],
    ] as const) {
      const server = new AtlasProcess('helios-atlasd.js', [flag])
      expect(await server.exited).toEqual({ code: 0, signal: null })
      expect(server.stdout).toMatch(text)
    }
  })

  it.each([
    ['listen', 'RESP'],
    ['raft-addr', 'Raft'],
    ['http', 'HTTP'],
  ])('the helios-atlasd server exits with code 1 when the port given to --%s is already in use', async (flag, what) => {
    const port = await takenPort()
    const server = await single(tempDirectory(), `--${flag}=127.0.0.1:${port}`)
    await fails(server, 1, `cannot listen for ${what} on 127.0.0.1:${port} (--${flag})`, /the port is taken/)
  })

  it('helios-atlasd exits with 1 when a data directory cannot be created', async () => {
    const file = join(tempDirectory(), 'file')
    writeFileSync(file, '')
    await fails(await single(join(file, 'data')), 1, /cannot use directory ".*" \(--data-dir\)/)
    await fails(await single(tempDirectory(), `--raft-data-dir=${file}`), 1, /\(--raft-data-dir\)/)
  })

  it.runIf(has('linux'))(
    'helios-atlasd exits with 1 when the data directory is under /proc, where mkdir always fails',
    async () => {
      await fails(await single('/proc/x/data'), 1, /cannot use directory "\/proc\/x\/data" \(--data-dir\)/)
    },
  )

  it('helios-atlasd refuses a directory locked by another process, which keeps running', async () => {
    const directory = tempDirectory()
    const first = await single(directory)
    await first.waitForOutput('Serving clients')
    await fails(await single(directory), 1, /--raft-data-dir/, /lock|use/i)
    expect(await first.kill('SIGTERM')).toEqual({ code: 0, signal: null })
  })

  it("helios-atlasd refuses another node's directory and leaves it intact", async () => {
    const directory = tempDirectory()
    const first = await single(directory)
    await first.waitForOutput('no peers configured: running as a single-node cluster')
    await first.waitForOutput(/is the LEADER/)
    // Wait for the bootstrap record: it supplies the member list, which says nothing about another node.
    await poll(async () => existsSync(join(directory, 'founding.json')))
    await first.kill('SIGTERM')
    const other = ['--raft-node-id=node-9', '--raft-peers=node-2:127.0.0.1:1']
    await fails(await single(directory, ...other), 1, /--raft-data-dir/, /belongs to node 'node-1'.*'node-9'/)
    const again = await single(directory)
    await again.waitForOutput(/is the LEADER/)
  })

  it('nodes with different initial member lists refuse each other and elect no leader', async () => {
    const [one, two, three, http] = await freePorts(4)
    const directory = tempDirectory()
    const first = await single(
      join(directory, '1'),
      '--raft-node-id=node-1',
      `--raft-addr=127.0.0.1:${one}`,
      `--raft-peers=node-2:127.0.0.1:${two}`,
      `--http=127.0.0.1:${http}`,
    )
    const second = await single(
      join(directory, '2'),
      '--raft-node-id=node-2',
      `--raft-addr=127.0.0.1:${two}`,
      `--raft-peers=node-1:127.0.0.1:${one},node-3:127.0.0.1:${three}`,
    )
    await Promise.race([first.waitForOutput(/Peer refused/), second.waitForOutput(/Peer refused/)])
    await poll(async () => (await fetch(`http://127.0.0.1:${http}/readyz`)).status === 503)
    expect(first.stdout + second.stdout).not.toMatch(/is the LEADER/)
  })

  it('a running helios-atlasd server exits when the IPC channel to its parent process closes', async () => {
    const server = await single(tempDirectory())
    await server.waitForOutput('Serving clients')
    server.child.disconnect()
    expect(await server.exited).toEqual({ code: 0, signal: null })
  })

  it("a second termination signal makes the helios-atlasd server exit immediately, even while a client's write is waiting for a quorum", async () => {
    const [resp, one, two] = await freePorts(3)
    const server = await single(
      tempDirectory(),
      `--listen=127.0.0.1:${resp}`,
      '--raft-node-id=node-1',
      `--raft-peers=node-2:127.0.0.1:${one},node-3:127.0.0.1:${two}`,
    )
    await server.waitForOutput('Serving clients')
    const client = await RespClient.connect(resp ?? 0)
    const answer = client.call('SET', 'a', '1').catch((error: Error) => error)
    // Two kinds, because two pending signals of one kind are delivered as one.
    server.child.kill('SIGTERM')
    expect(await server.kill('SIGINT')).toEqual({ code: 1, signal: null })
    expect(server.stdout).toContain('Shutting down...')
    expect(await answer).toBeInstanceOf(Error)
  })
})

describe('raft-example', () => {
  it('raft-example exits with 2 unless it is given one of its three node ids', async () => {
    await fails(new AtlasProcess('raft-example.js', []), 2, /usage: raft-example node-1/)
    await fails(new AtlasProcess('raft-example.js', ['node-4']), 2, /there is no node "node-4"/)
  })
})
