// quadstore, an RDF database for any abstract-level backend, runs unchanged on three nodes over TCP. That this file
// compiles shows that a ReplicatedLevel has the type that the package asks for.
import { join } from 'node:path'
import { consoleLogger, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { MemoryLevel } from 'memory-level'
import { type Pattern, Quadstore } from 'quadstore'
import { DataFactory } from 'rdf-data-factory'
import { expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const TIMEOUT_MS = 270_000
const terms = new DataFactory()
const WEIGHT = terms.namedNode('urn:weight')
const INTEGER = terms.namedNode('http://www.w3.org/2001/XMLSchema#integer')

interface Member {
  readonly node: RaftNode
  readonly store: Quadstore
}

const weightOf = (part: number) =>
  terms.quad(terms.namedNode(`urn:part:${part}`), WEIGHT, terms.literal(String(part), INTEGER))
const numbers = (first: number, count: number): number[] => Array.from({ length: count }, (_, at) => first + at)

/** Returns a function that starts or restarts one of three members. */
async function threeMembers(): Promise<(at: number) => Promise<Member>> {
  const directory = tempDirectory()
  const bootstrap = (await freeAddresses(3)).map((address, at) => ({ id: `n${at}`, address }))
  return async (at) => {
    const { id, address } = bootstrap[at]!
    const machine = new LevelState()
    const node = new RaftNode({
      id,
      bootstrap,
      stateMachine: machine,
      transport: new TcpTransport({ listen: address }),
      ...walStorage({ directory: join(directory, id) }),
      logger: consoleLogger('error'),
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    const backend = new ReplicatedLevel({ node, machine }, 'graph', { timeoutMs: TIMEOUT_MS })
    const store = new Quadstore({ backend, dataFactory: terms })
    await store.open()
    return { node, store }
  }
}

/** Writes all quads concurrently, each through one of the members in turn. */
async function putThrough(members: readonly Member[], parts: readonly number[]): Promise<void> {
  await Promise.all(parts.map((part) => members[part % members.length]!.store.put(weightOf(part))))
}

/** Reads through three of quadstore's indexes: by predicate, by a range of objects, and by subject. */
function query(store: Quadstore): Promise<string[][]> {
  const patterns: Pattern[] = [
    { predicate: WEIGHT },
    { object: { termType: 'Range', gte: terms.literal('123', INTEGER) } },
    { subject: weightOf(7).subject },
  ]
  return Promise.all(
    patterns.map(async (pattern) => (await store.get(pattern)).items.map(({ object }) => object.value)),
  )
}

/** Checks that each member answers queries exactly as a quadstore on memory-level with the same data does. */
async function expectOnEach(members: readonly Member[], parts: readonly number[]): Promise<void> {
  const reference = new Quadstore({ backend: new MemoryLevel(), dataFactory: terms })
  await reference.open()
  await reference.multiPut(parts.map(weightOf))
  const expected = await query(reference)
  expect(expected[0]).toHaveLength(parts.length)
  for (const { store } of members) expect(await query(store)).toEqual(expected)
}

it(
  'quadstore returns the same concurrently written data on three nodes, including while the leader is down and after it restarts',
  async () => {
    const start = await threeMembers()
    const members = await Promise.all([0, 1, 2].map(start))
    await putThrough(members, numbers(0, 150))
    await expectOnEach(members, numbers(0, 150))

    const leader = await poll(() => members.find(({ node }) => node.status().role === 'leader'))
    await leader.node.stop({ transferMs: 0 })
    const others = members.filter((member) => member !== leader)
    await Promise.all([putThrough(others, numbers(150, 50)), others[0]!.store.multiDel(numbers(0, 10).map(weightOf))])
    await expectOnEach(others, numbers(10, 190))

    await expectOnEach([await start(members.indexOf(leader))], numbers(10, 190))
  },
  TIMEOUT_MS,
)

it(
  "quadstore's multiPut of 1,500 quads, which exceeds a log entry, is readable on three nodes",
  async () => {
    const members = await Promise.all([0, 1, 2].map(await threeMembers()))
    await members[0]!.store.multiPut(numbers(0, 1_500).map(weightOf))
    await expectOnEach(members, numbers(0, 1_500))
  },
  TIMEOUT_MS,
)
