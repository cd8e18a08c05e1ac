// Starts real servers from the files in examples/atlas-kv/configs, changing only the ports to free ones. SIGHUP never
// terminates a server.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

const CONFIGS = new URL('../../configs/', import.meta.url)

afterEach(cleanUp)

/** Copies the configs to a new directory. Each port is mapped to the same free port in all files. */
async function configsWithFreePorts(): Promise<{ readonly cwd: string; portOf(port: number): number }> {
  const cwd = tempDirectory()
  mkdirSync(join(cwd, 'configs'))
  const free = await freePorts(40)
  const ports = new Map<string, number>()
  for (const name of readdirSync(CONFIGS)) {
    const text = readFileSync(new URL(name, CONFIGS), 'utf8').replace(
      /(?<=(?:127\.0\.0\.1|localhost):)\d+/g,
      (port) => {
        if (!ports.has(port)) ports.set(port, free.pop() ?? 0)
        return String(ports.get(port))
      },
    )
    writeFileSync(join(cwd, 'configs', name), text)
  }
  return { cwd, portOf: (port) => ports.get(String(port)) ?? 0 }
}

async function ask(port: number, ...command: string[]): Promise<unknown> {
  const client = await RespClient.connect(port)
  try {
    return await client.call(...command)
  } finally {
    client.close()
  }
}

/** Starts the nodes, each given by its client port and flags, then writes on the first and reads on the last. */
async function expectCluster(cwd: string, nodes: readonly (readonly [resp: number, ...flags: string[]])[]) {
  const processes = nodes.map(([, ...flags]) => new AtlasProcess('helios-atlasd.js', flags, { cwd }))
  await Promise.all(processes.map((process) => process.waitForOutput(/is the LEADER|is a FOLLOWER/)))
  expect(await ask(nodes[0]?.[0] ?? 0, 'SET', 'k', 'v')).toBe('OK')
  expect(await ask(nodes.at(-1)?.[0] ?? 0, 'GET', 'k')).toBe('v')
  return processes
}

it('default.yaml starts a standalone node, whose only warning is that its cluster is new', async () => {
  const { cwd, portOf } = await configsWithFreePorts()
  const [process] = await expectCluster(cwd, [[portOf(6379), '--config', 'configs/default.yaml']])
  expect(process?.stdout.match(/\[WARN\][^.]*/g)).toEqual(['[WARN] raft: Creating a new, empty cluster'])
})

it('servers started from the three sample config files, cluster-node1.yaml to cluster-node3.yaml, form a cluster', async () => {
  const { cwd, portOf } = await configsWithFreePorts()
  const nodes = [1, 2, 3].map((at) => [portOf(6378 + at), '--config', `configs/cluster-node${at}.yaml`] as const)
  const processes = await expectCluster(cwd, nodes)
  for (const { stdout } of processes) expect(stdout).not.toContain('CLUSTER OF ONE')
})

it('three nodes started from the sample raft.yaml form a cluster, each with its own directories', async () => {
  const { cwd } = await configsWithFreePorts()
  const ports = await freePorts(3)
  // The client ports are derived from the file rather than listed in it.
  const nodes = ports.map((port, at) => {
    const own = [`--raft-node-id=node${at + 1}`, `--listen=127.0.0.1:${port}`, '--http=off']
    return [port, '--config=configs/raft.yaml', ...own] as const
  })
  await expectCluster(cwd, nodes)
  expect(readdirSync(join(cwd, 'data')).sort()).toEqual(['node1', 'node2', 'node3'])
  expect(readdirSync(join(cwd, 'wal')).sort()).toEqual(['node1', 'node2', 'node3'])
})

it('the raft-example program reads its node addresses from the sample config file raft.yaml', async () => {
  const { cwd, portOf } = await configsWithFreePorts()
  const flags = ['--config', 'configs/raft.yaml']
  const nodes = ['node1', 'node2', 'node3'].map(
    (id) => new AtlasProcess('raft-example.js', ['--log-level', 'debug', id, ...flags], { cwd }),
  )
  await Promise.race(nodes.map((node) => node.waitForOutput('[DEBUG]')))
  await Promise.race(nodes.map((node) => node.waitForOutput('✓ Set user:2:name = Bob (TTL: 5m)')))
  await nodes[1]?.waitForOutput(`Node node2 started on localhost:${portOf(8082)}`)
})

it.runIf(has('unixSignals'))(
  'SIGHUP reloads the config file, and the server keeps running if the file is invalid',
  async () => {
    const { cwd, portOf } = await configsWithFreePorts()
    const file = join(cwd, 'configs/default.yaml')
    const [server] = await expectCluster(cwd, [[portOf(6379), '--config', file]])
    const good = readFileSync(file, 'utf8')
    writeFileSync(file, good.replace('"info"', '"debug"').replace('./data/single', './elsewhere'))
    server?.child.kill('SIGHUP')
    await server?.waitForOutput('New value setting=log-level value=debug')
    await server?.waitForOutput(/atlas\.data_dir \(.*\) has changed, but needs a restart/)
    writeFileSync(file, good.replace('  data_dir', '\tdata_dir'))
    server?.child.kill('SIGHUP')
    await server?.waitForOutput(/Keeping the previous settings: .*default\.yaml:\d+:1: a tab/)
    expect(await ask(portOf(6379), 'GET', 'k')).toBe('v')
    expect(await server?.kill('SIGTERM')).toEqual({ code: 0, signal: null })
  },
)

it.runIf(has('unixSignals'))('SIGHUP changes nothing on a server without a config file', async () => {
  const [port = 0, raft = 0] = await freePorts(2)
  const flags = ['--raft=false', `--listen=127.0.0.1:${port}`, `--raft-addr=127.0.0.1:${raft}`]
  const [server] = await expectCluster(tempDirectory(), [[port, ...flags]])
  server?.child.kill('SIGHUP')
  await server?.waitForOutput('Settings reloaded changed=0')
  expect(await ask(port, 'GET', 'k')).toBe('v')
})
