// Two servers and `helios-raft vote`, each on a machine of its own.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RaftStatus } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { cleanUp, root } from '../docs/samples.js'
import { Machine, Network, stopMachines } from '../support/machines/machine.js'
import { tempDirectory } from '../../support/temp-directory.js'

const TWO = { a: 'a:7100', b: 'b:7100' }
const VOTE = ['node', join(root, 'dist/cli/cli-main.js'), 'vote', '--directory', 'data', '--alive-ms', '2000']
const JOIN = [...VOTE, '--secret-file', '/secret/cluster', '--join', 'servers:7100']
const BOOTSTRAP = [...VOTE, '--secret-file', '/secret/cluster', '--members', 'a=a:7100,b=b:7100,vote=vote:7100']
const secret = 'known to the processes of these tests'

let machines: Record<'a' | 'b' | 'vote', Machine>

beforeEach(() => {
  const network = new Network(tempDirectory('helios-vote-'))
  const folders = { '/secret': join(network.directory, 'secret') }
  const named = (name: string): Machine => {
    const machine = new Machine({ network, name, folders })
    network.publish(name, machine.address)
    return machine
  }
  machines = { a: named('a'), b: named('b'), vote: named('vote') }
  network.publish('servers', [machines.a.address, machines.b.address])
  writeFileSync(join(folders['/secret'], 'cluster'), `${secret}\n`, { mode: 0o600 })
})

afterEach(async () => {
  await stopMachines()
  await cleanUp()
})

function startServer(id: 'a' | 'b', members: object, ...state: string[]): void {
  const options = JSON.stringify({ id, members, directory: 'data', secret, aliveMs: 2_000 })
  machines[id].start(['node', join(root, 'test/integration/cluster/vote-server.mjs'), options, ...state])
}

async function startServers(members: object, ...state: string[]): Promise<void> {
  startServer('a', members, ...state)
  startServer('b', members, ...state)
  for (const id of ['a', 'b'] as const) await machines[id].ready(8080, '/write')
}

async function ask<T>(id: 'a' | 'b', path: string): Promise<T> {
  return (await (await fetch(`http://${machines[id].address}:8080${path}`)).json()) as T
}

const statusOf = (id: 'a' | 'b'): Promise<RaftStatus> => ask(id, '/status')
const membersOf = async (id: 'a' | 'b') => (await statusOf(id)).configuration.members.map((member) => member.id)

describe.runIf(has('linux'))('helios-raft vote', { timeout: 240_000 }, () => {
  it('with two servers and a `helios-raft vote` tiebreaker node, the surviving server keeps accepting writes when the leader is killed', async () => {
    await startServers(TWO)
    machines.vote.start(JOIN)
    await machines.vote.waitForOutput(/'vote' votes\. 3 of 3 voters answer: one more may fail/)
    // The tiebreaker restarts on another port.
    await machines.vote.stop('SIGTERM')
    machines.vote.output = ''
    machines.vote.start(JOIN)
    await machines.vote.waitForOutput(/'vote' votes\. 3 of 3/)

    const [killed, left] = (await statusOf('a')).role === 'leader' ? (['a', 'b'] as const) : (['b', 'a'] as const)
    const before = await ask<number>(killed, '/write')
    await machines[killed].stop('SIGKILL')
    for (const more of [1, 2, 3]) expect(await ask(left, '/write')).toBe(before + more)
    await poll(async () => (await statusOf(left)).role === 'leader')
    await machines.vote.waitForOutput(new RegExp(`none may fail\\. Missing: '${killed}'`))
  })

  it('helios-raft vote refuses to join a cluster that has application-defined state machines, and names them', async () => {
    await startServers(TWO, 'orders')
    const { configuration } = await statusOf('a')
    const { code, output } = await machines.vote.run(JOIN)
    expect(output).toMatch(
      /^This cluster has states of its own \(orders\).* It has not joined\. Run the program[^\n]*\n$/,
    )
    expect(code).toBe(1)
    expect(await ask('a', '/state')).toBe('applied')
    expect((await statusOf('a')).configuration.members).toEqual(configuration.members)
  })

  it('a `helios-raft vote` tiebreaker node keeps voting during a rolling upgrade that adds a custom state machine, and then prints how to exclude the tiebreaker from the cluster', async () => {
    const members = { ...TWO, vote: 'vote:7100' }
    machines.vote.start(BOOTSTRAP)
    await startServers(members)
    for (const [id, other] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      await machines[id].stop('SIGTERM')
      expect(await ask(other, '/write')).toBeTypeOf('number')
      startServer(id, members, 'orders')
      await machines[id].ready(8080, '/write')
    }
    await machines.vote.waitForOutput(/\(orders\) are unusable .* call cluster\.exclude\('vote'\)/)
    await machines.a.ready(8080, '/write')
    expect(await membersOf('a')).toEqual(['a', 'b', 'vote'])
  })

  it('a non-voting tiebreaker leaves the cluster and exits when the application adds a custom state machine', async () => {
    const command = [...JOIN.slice(0, -1), 'a:7100']
    startServer('a', { a: 'a:7100' })
    await machines.a.ready(8080, '/write')
    const ended = machines.vote.run(command)
    await poll(async () => (await membersOf('a')).includes('vote'))
    await machines.a.stop('SIGTERM')
    startServer('a', { a: 'a:7100' }, 'orders')
    expect(await ended).toEqual({ code: 1, output: expect.stringMatching(/\(orders\).* It has left\./) })
    await machines.a.ready(8080, '/state')
    // A supervisor starts it again.
    expect(await machines.vote.run(command)).toEqual({ code: 1, output: expect.stringContaining('It has not joined') })
    expect(await membersOf('a')).toEqual(['a'])
  })

  it('the `helios-raft vote` command prints a one-line error and exits with code 1 when its secret file is missing', async () => {
    const { code, output } = await machines.vote.run([...VOTE, '--join', 'a:7100', '--secret-file', 'missing'])
    expect(output).toMatch(/^[^\n]*secret[^\n]*ENOENT[^\n]*\n$/)
    // A bare name may be the secret itself.
    expect(output).not.toContain('missing')
    expect(code).toBe(1)
  })
})
