// Tests the Dockerfile and docker-compose.yml by running their command lines.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { execute, npm } from '../../../../../test/package/user-project.js'
import { cleanUp } from '../atlas-process.js'
import { has } from '../../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { buildImage, type Image } from './image.js'
import { Machine, Network, readText, stopMachines } from './machine.js'

interface Service {
  readonly command: string | readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  readonly volumes: readonly string[]
  readonly ports?: readonly string[]
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
  readonly profiles?: readonly string[]
}

const { services, volumes } = parse(readText('docker-compose.yml'), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>
  readonly volumes: Readonly<Record<string, null>>
}

let image: Image
let network: Network

function container(name: string, { environment = {}, volumes: mounts }: Service): Machine {
  const folders: Record<string, string> = { ...image.folders, '/data': join(network.directory, name) }
  for (const mount of mounts) {
    const [volume = '', folder = ''] = mount.split(':')
    expect(Object.keys(volumes)).toContain(volume)
    folders[folder] = join(network.directory, 'volumes', volume)
  }
  return new Machine({ network, name, folders, environment })
}

const wordsOf = ({ command }: Service): readonly string[] =>
  typeof command === 'string' ? command.split(' ') : command

beforeAll(async () => {
  const directory = tempDirectory()
  network = new Network(directory)
  image = await buildImage(join(directory, 'image'))
}, 600_000)

afterAll(async () => {
  await stopMachines()
  await cleanUp()
})

it('docker-compose.yml lifts protected mode for its nodes, and publishes ports only on 127.0.0.1', () => {
  const nodes = Object.entries(services).filter(([name]) => name.startsWith('helios-node'))
  expect(nodes.map(([, { environment }]) => environment?.['ATLAS_PROTECTED_MODE'])).toEqual(['false', 'false', 'false'])
  const published = Object.values(services).flatMap(({ ports = [] }) => ports)
  expect(published.filter((port) => !port.startsWith('127.0.0.1:'))).toEqual([])
})

it('the Docker image neither sets a password nor lifts protected mode', () => {
  expect(readText('Dockerfile').replaceAll(/^#.*/gm, '')).not.toMatch(/requirepass|users.file|protected.mode/i)
})

it.runIf(has('linux'))(
  'docker-compose.yml bootstraps a cluster that tolerates the loss of any one node',
  async () => {
    const started = Object.entries(services).filter(([, { profiles }]) => profiles === undefined)
    const { secret, ...nodes } = Object.fromEntries(started)
    const maker = container('secret', secret!)
    expect(await maker.run(wordsOf(secret!))).toEqual({ code: 0, output: '' })
    expect((await maker.run(['cat', '/secret/raft'])).output).toMatch(/^[\w+/]{43}=\n$/)
    const made = await maker.run(['cat', '/secret/raft'])
    await maker.run(wordsOf(secret!))
    expect(await maker.run(['cat', '/secret/raft'])).toEqual(made)

    const machines = Object.entries(nodes).map(([name, service]) => ({
      name,
      service,
      machine: container(name, service),
    }))
    expect(machines).toHaveLength(3)
    for (const { name, service, machine } of machines) {
      expect(service.depends_on).toEqual({ secret: { condition: 'service_completed_successfully' } })
      machine.start(wordsOf(service))
      // A container's name resolves only once it is running.
      network.publish(name, machine.address)
    }
    for (const { machine } of machines) await machine.ready()
    const [first, second, third] = machines.map(({ machine }) => machine)
    expect(await first!.redis('SET', 'k', 'v')).toBe('OK')
    expect(await third!.redis('GET', 'k')).toBe('v')
    expect(await second!.run(image.healthCheck)).toEqual({ code: 0, output: '' })
    for (const { machine } of machines) expect(machine.output).not.toMatch(/CLUSTER OF ONE|unknown variable|\[ERROR\]/i)

    for (const [at, { name, service, machine }] of machines.entries()) {
      await machine.stop('SIGKILL')
      const other = machines[(at + 1) % 3]!.machine
      expect(await other.redis('SET', 'without', name)).toBe('OK')
      machine.move()
      machine.start(wordsOf(service))
      network.publish(name, machine.address)
      await machine.ready()
      expect(await machine.redis('GET', 'without')).toBe(name)
    }
  },
  360_000,
)

it.runIf(has('linux'))(
  "the Docker image's default command runs a standalone server",
  async () => {
    const machine = new Machine({
      network,
      name: 'alone',
      folders: { ...image.folders, '/data': join(network.directory, 'alone') },
    })
    machine.start(image.command)
    await machine.ready()
    expect(await machine.redis('SET', 'k', 'v')).toBe('OK')
    expect(await machine.stop('SIGTERM')).toBe(0)
  },
  180_000,
)

it('the packed tarball installs offline and puts the programs where the systemd units expect them', async () => {
  const packed = join(network.directory, 'image/packed')
  const prefix = join(network.directory, 'usr/local')
  const [file = ''] = readdirSync(packed)
  await npm(['install', '-g', '--offline', '--no-audit', '--no-fund', '--prefix', prefix, join(packed, file)], packed)
  for (const program of ['helios-atlasd', 'raft-example', 'atlasctl']) {
    const { stdout } = await execute(join(prefix, 'bin', program), ['--help'], { cwd: packed })
    expect(stdout).toContain(`usage: ${program}`)
  }
}, 600_000)
