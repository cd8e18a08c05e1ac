// Checks the systemd units with systemd-analyze, and runs their command lines.
import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { cleanUp } from '../atlas-process.js'
import { has } from '../../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { deployFolder, Machine, Network, programFolder, readText, stopMachines } from './machine.js'

const FOLDER = join(deployFolder, 'systemd')
const PASSWORD = 'a password for tests'
const execute = promisify(execFile)

let network: Network

beforeAll(() => {
  network = new Network(tempDirectory())
})

afterAll(async () => {
  await stopMachines()
  await cleanUp()
})

/** Returns a unit's environment, including the `STATE_DIRECTORY` that systemd sets. */
function environmentOf(unit: string): Readonly<Record<string, string>> {
  const text = readText(`systemd/${unit}`)
  const [, state = ''] = /^StateDirectory=(.*)$/m.exec(text) ?? []
  const given = [...text.matchAll(/^Environment=(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value])
  return { ...Object.fromEntries(given), STATE_DIRECTORY: `/var/lib/${state}` }
}

/** Each ExecStart of a unit, as words. systemd keeps together what is in single quotes, and has `%%` for `%` and `$$` for `$`. */
function commandsOf(unit: string, specifiers: Readonly<Record<string, string>> = {}): readonly (readonly string[])[] {
  const lines = readText(`systemd/${unit}`).matchAll(/^ExecStart=(.*)$/gm)
  const environment = environmentOf(unit)
  const expand = (word: string): string =>
    word
      .replaceAll(/%(.)/g, (_, letter: string) => (letter === '%' ? '%' : (specifiers[letter] ?? `no %${letter}`)))
      .replaceAll(/\$\{(\w+)\}/g, (_, name: string) => environment[name] ?? '')
      .replaceAll('$$', '$')
  return [...lines].map(([, line = '']) =>
    [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => expand(quoted ?? word ?? '')),
  )
}

function machine(name: string, environment: Readonly<Record<string, string>> = {}): Machine {
  const folders = {
    '/usr/local/bin': programFolder,
    '/etc/helios': join(network.directory, name, 'etc'),
    '/var/lib/helios': join(network.directory, name, 'data'),
    '/var/lib/helios-backups': join(network.directory, name, 'backups'),
  }
  return new Machine({ network, name, folders, environment })
}

it("no unit makes systemd remove the shared memory of the nodes' user", () => {
  for (const name of readdirSync(FOLDER).filter((file) => file.endsWith('.service'))) {
    expect(readText(`systemd/${name}`), name).toMatch(/^RemoveIPC=no$/m)
  }
})

it.runIf(has('systemd'))('the systemd units pass systemd-analyze verify and its security threshold', async () => {
  const copies = join(network.directory, 'units')
  mkdirSync(copies)
  for (const name of readdirSync(FOLDER).filter((file) => /\.(service|timer)$/.test(file))) {
    const text = readFileSync(join(FOLDER, name), 'utf8').replaceAll('/usr/local/bin', programFolder)
    writeFileSync(join(copies, name), text)
    // It prints any problems, regardless of its exit code.
    const { stdout, stderr } = await execute('systemd-analyze', ['verify', '--man=no', join(copies, name)])
    expect(`${stdout}${stderr}`, name).toBe('')
    if (name.endsWith('.timer')) continue
    await execute('systemd-analyze', ['security', '--offline=true', '--threshold=20', join(copies, name)])
  }
})

it.runIf(has('linux'))(
  'helios-raft@.service starts the example cluster, one node per instance',
  async () => {
    const here = machine('small')
    const ids = ['node-1', 'node-2', 'node-3']
    for (const id of ids) {
      const [command = []] = commandsOf('helios-raft@.service', { i: id })
      expect(command).toEqual(['/usr/local/bin/raft-example', id])
      here.start(command)
    }
    for (const id of ids) {
      await here.waitForOutput(new RegExp(`Leader is node-\\d node=${id} |Node ${id} is the LEADER`))
    }
  },
  180_000,
)

it.runIf(has('linux'))(
  'the systemd units start a three-machine cluster from the same config file, and take a backup',
  async () => {
    const machines = ['atlas-1', 'atlas-2', 'atlas-3'].map((id) => ({ id, here: machine(id) }))
    for (const { id, here } of machines) {
      const etc = join(network.directory, id, 'etc')
      writeFileSync(join(etc, 'atlas.yaml'), here.withLocalPaths(readText('systemd/atlas.yaml')))
      writeFileSync(join(etc, 'raft-secret'), 'a secret of the nodes, for a test\n', { mode: 0o600 })
      writeFileSync(join(etc, 'passwords'), `${PASSWORD}\n`, { mode: 0o600 })
      here.start(commandsOf('helios-atlasd.service', { l: id })[0]!)
      network.publish(`${id}.example.com`, here.address)
    }
    for (const { here } of machines) await here.ready()
    const [{ here: first }, , { here: third }] = machines as [{ here: Machine }, unknown, { here: Machine }]
    expect(String(await first.redis('GET', 'k'))).toContain('NOAUTH')
    for (const { here } of machines) here.password = PASSWORD
    expect(await first.redis('SET', 'k', 'v')).toBe('OK')
    expect(await third.redis('GET', 'k')).toBe('v')

    const backupUnit = machine('atlas-3', environmentOf('helios-backup.service'))
    backupUnit.address = third.address
    for (const command of commandsOf('helios-backup.service')) {
      const { code, output } = await backupUnit.run(command)
      expect(code, output).toBe(0)
    }
    const [backup = '', ...others] = readdirSync(join(network.directory, 'atlas-3/backups'))
    expect(backup).toMatch(/^atlas-\d{4}-\d\d-\d\dT\d{6}\.backup$/)
    expect(others).toEqual([])
  },
  180_000,
)
