// What a node reports about a custom transport that throws, or that has no address.
import { MemoryNetwork, memoryStorage, RaftNode, type RaftNodeOptions, type Transport } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { probe } from '../../../src/node/identity/probe.js'
import { Counter } from '../../support/counter.js'
import { NO_TRANSPORT, SILENT } from '../../support/fake-runtime.js'
import { preBootstrapped } from '../../support/pre-bootstrapped.js'
import { TestClock } from '../../support/test-cluster.js'

type Options = Partial<RaftNodeOptions<number, number>> & { transport: Transport }

const bootstrap = ['a', 'b'].map((id) => ({ id, address: `${id}:1` }))

function fail(): never {
  throw new Error('socket not open')
}

async function started(options: Options): Promise<RaftNode<number, number>> {
  const node = new RaftNode({ id: 'a', seed: 1, stateMachine: new Counter(), ...memoryStorage(), ...options })
  onTestFinished(() => node.stop({ transferMs: 0 }))
  await node.start()
  return node
}

describe('a transport that throws', () => {
  const transport = { ...NO_TRANSPORT, send: fail, whoIsAt: async () => 'b' }

  async function errorsLogged(options: Options): Promise<unknown[]> {
    const clock = new TestClock()
    const warn = vi.fn()
    await started({ clock, logger: { ...SILENT, warn }, ...options })
    await clock.run(9_000)
    return warn.mock.calls.filter(([, text]) => text.includes('testTransport')).map(([{ reason }]) => reason)
  }

  it.each([
    ['bootstrapping', { bootstrap }],
    ['joining', { join: 'b:1' }],
    ['campaigning', { bootstrap, ...preBootstrapped('a', 'b') }],
  ])('a %s node logs the errors of send at most every 5 s', async (_, options) => {
    expect(await errorsLogged({ transport, ...options })).toEqual(['socket not open', 'socket not open'])
  })

  it('a node logs an error of announceTo', async () => {
    const options = { bootstrap, ...preBootstrapped('a', 'b'), transport: { ...NO_TRANSPORT, announceTo: fail } }
    expect(await errorsLogged(options)).toEqual(['socket not open'])
  })

  it('a probe logs an error of answersAt', async () => {
    const owner = { id: 'a', clock: new TestClock(), logger: { ...SILENT, warn: vi.fn() }, transport }
    await probe({ answersAt: fail }, { address: 'b:1', expectedId: 'b' }, owner)
    expect(owner.logger.warn.mock.calls[0]?.[0]).toMatchObject({ peer: 'b', reason: 'socket not open' })
  })

  it('a node without a logger prints only the first error of send', async () => {
    const stderr = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    onTestFinished(() => stderr.mockRestore())
    await errorsLogged({ transport, bootstrap, logger: undefined })
    expect(stderr.mock.calls.filter(([line]) => line.includes('testTransport'))).toHaveLength(1)
  })
})

describe('a transport without an address', () => {
  it.each([
    ['offers its id', {}],
    ['has nothing to offer', { addressProblem: () => null }],
  ])('a joining node that %s names Transport.address and the option addresses', async (_, extras) => {
    const clock = new TestClock()
    const network = new MemoryNetwork()
    const stderr = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    onTestFinished(() => stderr.mockRestore())
    const transportOf = (id: string): Transport => {
      const inner = network.transport(id)
      return {
        maxMessageBytes: inner.maxMessageBytes,
        start: (local) => inner.start(local),
        stop: () => inner.stop(),
        send(to, message) {
          if (to.address !== to.id) inner.send({ id: to.id, address: to.id }, message)
        },
        whoIsAt: () => inner.whoIsAt!('a'),
        answersAt: async (peer, address) => address === `${peer}:1`,
        ...extras,
      }
    }
    await started({ clock, transport: transportOf('a'), bootstrap: bootstrap.slice(0, 1) })
    const joining = await started({ id: 'd', clock, transport: transportOf('d'), join: 'a:1' })
    await clock.run(15_000)
    expect(joining.status().explanation).toMatch(/Transport\.address.*addresses/)
    expect(stderr.mock.calls).toEqual([[expect.stringContaining('Transport.address')]])
  })
})
