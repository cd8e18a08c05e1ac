// Follows the guide to securing a cluster as an Atlas KV operator would: every command on the page is run, and the
// server must accept every flag in its files.
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { cleanUp, commandsOf, root, runShell } from '../../../../test/integration/docs/samples.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const PAGE = 'examples/atlas-kv/docs/secure-a-cluster.md'
const LIBRARY_PAGE = 'docs/how-to/secure-a-cluster.md'

afterEach(cleanUp)

it('the security guide starts three Atlas KV nodes that clients reach with TLS and a password', async () => {
  const [makeCertificates = '', startNodes = '', useThem = '', ...others] = await movedCommands()
  expect(others).toEqual([])
  const directory = tempDirectory('helios-docs-')
  expect(await once(runShell(makeCertificates, directory), 'exit')).toEqual([0, null])
  const nodes = runShell(startNodes, directory)
  let log = ''
  const knowLeader = () => new Set([...log.matchAll(/Leader is .* node=(\S+)/g)].map(([, id]) => id)).size
  while (knowLeader() < 3) log += String(await once(nodes.stdout ?? nodes, 'data'))
  if (!has('redisTools') || !has('curl')) return
  const client = runShell(useThem, directory)
  let printed = ''
  for (const stream of [client.stdout, client.stderr]) stream?.on('data', (chunk: Buffer) => (printed += chunk))
  expect(await once(client, 'close')).toEqual([0, null])
  expect(printed).toMatch(/^OK\n\{"key":"greeting","value":"hello",.*\}\n?.*node-1 .*node-3 /s)
}, 180_000)

it("the server accepts the security guide's flags for systemd and Kubernetes", {
  timeout: 180_000,
}, () => {
  const page = readFileSync(join(root, PAGE), 'utf8')
  const [, unit = ''] = /^ExecStart=\S+ \S+ (.+)$/m.exec(page) ?? []
  const [, pod = ''] = /^ +args: \[(.+)\]$/m.exec(page) ?? []
  for (const flags of [unit, pod.replaceAll('$(POD)', 'atlas-0').replaceAll(',', '')]) expectServerToTake(flags)
})

it("the security guide's commands to renew and replace certificates succeed", { timeout: 180_000 }, async () => {
  const directory = tempDirectory('helios-docs-')
  const text = [LIBRARY_PAGE, PAGE].map((page) => readFileSync(join(root, page), 'utf8')).join('\n')
  const within = [...text.matchAll(/`((?:npx helios-certs|npx --no -- helios-raft certs|openssl) [^`\n]+)`/g)]
  expect(within.length).toBeGreaterThan(2)
  for (const command of [commandsOf(PAGE)[0] ?? '', ...within.map(([, line = '']) => line)]) {
    expect([command, await once(runShell(command, directory), 'exit')]).toEqual([command, [0, null]])
  }
})

it('the server accepts the command lines that helios-certs prints', { timeout: 180_000 }, async () => {
  const directory = tempDirectory('helios-docs-')
  const [makeCertificates = ''] = commandsOf(PAGE)
  const program = runShell(makeCertificates, directory)
  let printed = ''
  program.stdout?.on('data', (chunk: Buffer) => (printed += chunk))
  expect(await once(program, 'close')).toEqual([0, null])
  const commands = [...printed.matchAll(/^ +npx helios-atlasd (.+)$/gm)].map(([, flags = '']) => flags)
  expect(commands).toHaveLength(3)
  for (const flags of commands) expectServerToTake(flags)
})

function expectServerToTake(flags: string): void {
  expect(flags).toContain('--tls-cert')
  const program = join(root, 'examples/atlas-kv/bin/helios-atlasd.js')
  const options = { encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(process.execPath, [program, ...flags.split(' '), '--print-config'], options)
  expect([status, stderr]).toEqual([0, ''])
}

/**
 * Returns the page's commands with free ports: 7001 to 7003 become three other consecutive ports, and so do the client
 * ports.
 */
async function movedCommands(): Promise<readonly string[]> {
  let texts = commandsOf(PAGE)
  const taken = new Set<number>()
  for (const tens of ['700', '638', '808']) {
    const free = await freeTens(taken)
    texts = texts.map((text) =>
      text.replaceAll(new RegExp(`:${tens}|-p ${tens}`, 'g'), (match) => match.replace(tens, String(free))),
    )
  }
  return texts
}

/** A number such that the ports formed by appending 1, 2 and 3 were free a moment ago. */
async function freeTens(taken: Set<number>): Promise<number> {
  for (;;) {
    const tens = 2_000 + Math.floor(Math.random() * 1_000)
    const servers = [1, 2, 3].map((last) => createServer().listen(tens * 10 + last, '127.0.0.1'))
    const isFree = await Promise.all(
      servers.map((server) =>
        once(server, 'listening').then(
          () => true,
          () => false,
        ),
      ),
    )
    for (const server of servers) server.close()
    if (taken.has(tens) || isFree.includes(false)) continue
    taken.add(tens)
    return tens
  }
}
