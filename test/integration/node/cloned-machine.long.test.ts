// A member's directory is copied, and the copy is started beside it (H19), with real stores and TCP.
import { once } from 'node:events'
import { cp } from 'node:fs/promises'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { type Clock, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Counter } from '../../support/counter.js'
import { tempDirectory } from '../../support/temp-directory.js'

/** Long, so that a busy machine causes no election and no member seems silent. */
const TIMINGS = { electionTimeoutMs: 2_000, heartbeatIntervalMs: 50 }
const PATIENT = { timeoutMs: 20_000 }
const secret = 'known to the nodes of these tests'

/** A node that has been created but not started. */
interface Process {
  readonly node: RaftNode<number, number>
  readonly transport: TcpTransport
  /** Warnings of the node and its transport. */
  readonly warnings: string[]
}

/**
 * Members a, b and c, plus a clone of b's directory in `copy`. Each later start has a wall clock one minute ahead of
 * the previous one.
 */
class Machines {
  readonly #directory: string
  readonly #made: Process[] = []
  readonly addresses = new Map<string, string>()
  readonly members = new Map<string, Process>()

  private constructor(directory: string) {
    this.#directory = directory
  }

  /** @param host - the host name in the members' addresses */
  static async bootstrap(host = '127.0.0.1'): Promise<Machines> {
    const machines = new Machines(tempDirectory('helios-clone-'))
    onTestFinished(() => machines.#end())
    const listening = await Promise.all(['a', 'b', 'c'].map(async (id) => ({ id, ...(await listen()) })))
    for (const { id, transport } of listening) machines.addresses.set(id, transport.address.replace('127.0.0.1', host))
    for (const { id, ...place } of listening) machines.members.set(id, machines.#make(id, id, place))
    await Promise.all([...machines.members.values()].map(({ node }) => node.start().then(() => node.ready(PATIENT))))
    await machines.node('b').stop()
    await cp(join(machines.#directory, 'b'), join(machines.#directory, 'copy'), { recursive: true })
    const b = machines.#make('b', 'b', await listen(machines.addresses.get('b')?.replace(host, '127.0.0.1')))
    machines.members.set('b', b)
    await b.node.start()
    await b.node.propose(1, PATIENT)
    return machines
  }

  node(id: string): Process['node'] {
    return this.members.get(id)!.node
  }

  /** Creates b on a different port. */
  async createOnNewPort(folder: 'b' | 'copy'): Promise<Process> {
    return this.#make('b', folder, await listen())
  }

  #make(id: string, folder: string, { transport, warnings }: Omit<Process, 'node'>): Process {
    const clock = clockAhead(60_000 * Math.max(0, this.#made.length - 2))
    const warn = (fields: object, text?: string): void => void warnings.push(`${text} ${JSON.stringify(fields)}`)
    const node = new RaftNode<number, number>({
      id,
      transport,
      clock,
      ...TIMINGS,
      ...walStorage({ directory: join(this.#directory, folder), segmentBytes: 65_536 }),
      bootstrap: [...this.addresses].map(([id, address]) => ({ id, address })),
      stateMachine: new Counter(),
      logger: { debug: () => {}, info: () => {}, warn, error: warn },
    })
    this.#made.push({ node, transport, warnings })
    return { node, transport, warnings }
  }

  async #end(): Promise<void> {
    await Promise.all(this.#made.map(({ node }) => node.stop({ transferMs: 0 })))
  }
}

function clockAhead(aheadMs: number): Clock {
  return {
    now: () => performance.now(),
    wallTime: () => Date.now() + aheadMs,
    schedule: (atMs, fire) => {
      // A Node.js timer may fire slightly early, which a Clock must not do.
      const check = (): void => {
        if (performance.now() >= atMs) fire()
        else timer = setTimeout(check, 1)
      }
      let timer = setTimeout(check, Math.max(0, atMs - performance.now()))
      return { cancel: () => clearTimeout(timer) }
    },
  }
}

async function listen(address = '127.0.0.1:0'): Promise<Omit<Process, 'node'>> {
  const warnings: string[] = []
  const transport = new TcpTransport({ listen: address, secret, onWarning: (warning) => warnings.push(warning) })
  await transport.listen()
  return { transport, warnings }
}

describe('a cloned member', () => {
  it("a node started from a copy of a running member's disk fails with RAFT_IDENTITY before it sends any Raft message, and the member keeps working", async () => {
    const machines = await Machines.bootstrap()
    const copy = await machines.createOnNewPort('copy')
    const send = vi.spyOn(copy.transport, 'send')

    await expect(copy.node.start()).rejects.toMatchObject({
      code: 'RAFT_IDENTITY',
      message: expect.stringContaining(`'b' already runs at ${machines.addresses.get('b')} with a copy of this disk`),
    })

    expect(send).not.toHaveBeenCalled()
    expect(machines.members.get('b')?.warnings.join()).toContain('started with a copy of the disk of this node')
    await machines.node('c').stop()
    expect(await machines.node('b').propose(2, PATIENT)).toMatchObject({ result: 3 })
  })

  it("a node started from a copy of a running member's disk stops with RAFT_IDENTITY, even if it reaches that member only after start() has resolved", async () => {
    const machines = await Machines.bootstrap()
    const { node, transport } = await machines.createOnNewPort('copy')
    const whoIsAt = transport.whoIsAt.bind(transport)
    const asks: (() => void)[] = []
    transport.whoIsAt = (address) => new Promise<void>((resolve) => asks.push(resolve)).then(() => whoIsAt(address))
    await node.start()
    const failure = new Promise((resolve) => node.on('fatal', resolve))

    for (const ask of asks) ask()

    expect(await failure).toMatchObject({ code: 'RAFT_IDENTITY', message: expect.stringContaining('already runs at') })
  })

  it('a node on a cloned disk that cannot reach the original node is refused by the other members and never votes', async () => {
    const machines = await Machines.bootstrap()
    // Now b is connected to both peers, and sends to one of them only in reply to a request.
    await machines.node('a').transferLeadership('b', PATIENT)
    await machines.node('b').transferLeadership('a', PATIENT)
    const copy = await machines.createOnNewPort('copy')
    copy.transport.whoIsAt = () => Promise.reject(new Error('there is a cut'))
    await copy.node.start()
    const { currentTerm, lastIndex } = copy.node.status()
    const until = performance.now() + TIMINGS.electionTimeoutMs
    const knock = async (id: string): Promise<boolean> => copy.transport.answersAt(id, machines.addresses.get(id)!)

    let sum = 1
    // Keep trying for longer than the peers would wait for an unresponsive original.
    while (performance.now() < until) {
      expect(await Promise.all(['a', 'c'].map(knock))).toEqual([false, false])
      expect(await machines.node('b').propose(1, PATIENT)).toMatchObject({ result: ++sum })
    }

    const both = new RegExp(`at 127.0.0.1:\\d+ was closed: 'b' at ${machines.addresses.get('b')} is still connected`)
    for (const id of ['a', 'c']) expect(machines.members.get(id)?.warnings.join('\n')).toMatch(both)
    // An election that needs the vote of b.
    await machines.node('a').stop()
    expect(await machines.node('c').propose(1, PATIENT)).toMatchObject({ result: sum + 1 })
    expect(copy.node.status()).toMatchObject({ currentTerm, lastIndex, leader: null })
  })
})

describe('a member that was not cloned', () => {
  it('a member whose host name resolves to itself starts without a warning', async () => {
    const machines = await Machines.bootstrap('localhost')
    expect(machines.members.get('b')?.warnings).toEqual([])
  })

  it('a member that restarts at a new address finishes starting even if the check for a duplicate node at its old address gets no response', async () => {
    const machines = await Machines.bootstrap()
    await machines.node('b').stop()
    const sockets: Socket[] = []
    const silent = createServer((socket) => sockets.push(socket.on('error', () => {})))
    onTestFinished(() => {
      silent.close()
      for (const socket of sockets) socket.destroy()
    })
    await once(silent.listen(Number(machines.addresses.get('b')?.split(':')[1]), '127.0.0.1'), 'listening')
    const { node, transport } = await machines.createOnNewPort('b')
    const whoIsAt = vi.spyOn(transport, 'whoIsAt')

    await node.start()

    expect(whoIsAt.mock.calls).toEqual([[`127.0.0.1:${(silent.address() as AddressInfo).port}`]])
    expect(whoIsAt.mock.settledResults.filter(({ type }) => type === 'rejected')).toEqual([])
    expect(await transport.answersAt('a', machines.addresses.get('a')!)).toBe(true)
  })
})
