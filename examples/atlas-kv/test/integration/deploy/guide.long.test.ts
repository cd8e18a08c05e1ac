// Runs the commands of the guide to a three-machine cluster exactly as written.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { cleanUp } from '../atlas-process.js'
import { has } from '../../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { Machine, Network, stopMachines } from './machine.js'

const PAGE = new URL('../../../docs/set-up-a-cluster.md', import.meta.url)

afterEach(async () => {
  await stopMachines()
  await cleanUp()
})

/** Returns the page's only command block that contains `text`. */
function commandsWith(text: string): string {
  const blocks = [...readFileSync(PAGE, 'utf8').matchAll(/```sh\n([^]*?)```/g)].map(([, block = '']) => block)
  const found = blocks.filter((block) => block.includes(text))
  expect(found, text).toHaveLength(1)
  return found[0] ?? ''
}

it.runIf(has('linux') && has('redisTools'))(
  "the setup guide's commands start a three-machine cluster that survives losing its leader",
  async () => {
    const network = new Network(tempDirectory())
    const machines = [1, 2, 3].map((number) => {
      const name = `node-${number}`
      const machine = new Machine({ network, name, folders: { '/home': join(network.directory, name) } })
      network.publish(`10.0.0.${number}`, machine.address)
      return machine
    })
    const folder = join(network.directory, 'terminal')
    const terminal = new Machine({ network, name: 'terminal', folders: { '/home': folder } })
    /**
     * Runs commands in the terminal. redis-cli doesn't know the simulated machines, so their addresses are replaced
     * with the local ones.
     */
    const type = async (commands: string): Promise<string> => {
      const here = commands.replaceAll(/10\.0\.0\.(\d+)/g, (_, number: string) => machines[Number(number) - 1]!.address)
      const { code, output } = await terminal.run(['sh', '-ec', `cd /home; ${here}`])
      expect(code, output).toBe(0)
      return output
    }

    await type(commandsWith('openssl'))
    const first = commandsWith('--raft-peers').replaceAll(/(?<=-file )\S+/g, (name) => join(folder, name))
    for (const [at, machine] of machines.entries()) {
      const [own, others] = first.split('--raft-peers')
      const line = `${own?.replaceAll('node-1', `node-${at + 1}`).replaceAll('10.0.0.1', `10.0.0.${at + 1}`)}--raft-peers${others}`
      machine.start(['sh', '-c', `exec ${line}`])
    }
    for (const machine of machines) await machine.ready()
    expect(String(await machines[0]!.redis('GET', 'mykey'))).toContain('NOAUTH')
    const check = commandsWith('atlasctl status')
    const seen = await type(check)
    expect(seen).toMatch(/^raft_state:(Leader|Follower)\r?\nraft_leader:node-\d\r?\n/)
    expect(seen).toContain('OK\nhello\n')

    const leader = Number(/^raft_leader:node-(\d)/m.exec(seen)?.[1])
    await machines[leader - 1]!.stop('SIGKILL')
    const other = leader === 2 ? '10.0.0.3' : '10.0.0.2'
    const [exports] = check.split('\n')
    const after = await type(`${exports}; ${commandsWith('still-working').replaceAll('10.0.0.2', other)}`)
    expect(after).toContain('OK\n')
  },
  270_000,
)
