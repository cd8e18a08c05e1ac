// Which nodes a simulated cluster needs to make progress, given the configurations that its nodes hold, committed or
// not.
import { describe, expect, it } from 'vitest'
import { encodeConfiguration, type LogEntry } from '../../../../src/core/index.js'
import type { ClusterView } from '../../../../src/testing/cluster/cluster-view.js'
import type { IndexedConfiguration } from '../../../../src/testing/checkers/committed-log.js'
import {
  canMakeProgress,
  currentMembers,
  isMember,
  memoizeUntilChange,
} from '../../../../src/testing/cluster/quorum-view.js'
import { heldAt } from '../configurations.js'

interface Process {
  readonly id: string
  current: { readonly observer: { readonly configuration: IndexedConfiguration | null } } | null
  readonly disk: {
    readonly entries: LogEntry[]
    readonly wasWiped: boolean
    readonly identity: null
    readonly past: { forgotten: null }
  }
}

/** A minimal fake cluster: each node's configuration, the committed configuration, and the leader. */
class FakeCluster {
  newest: IndexedConfiguration | null
  version = 0
  leaderId: string | null = null
  readonly processes: Process[]
  readonly #listed = ['a', 'b', 'c']

  constructor(newest: IndexedConfiguration | null, ...ids: string[]) {
    this.newest = newest
    this.processes = ids.map((id) => ({
      id,
      current: null,
      disk: { entries: [], wasWiped: false, identity: null, past: { forgotten: null } },
    }))
  }

  holds(id: string, held: IndexedConfiguration): this {
    this.process(id).current = { observer: { configuration: held } }
    return this
  }

  process(id: string): Process {
    return this.processes.find((process) => process.id === id)!
  }

  get cluster(): ClusterView {
    return {
      leader: this.leaderId === null ? null : this.process(this.leaderId),
      invariants: { configurations: { newest: this.newest, version: this.version } },
      processes: this.processes,
      process: (id: string) => this.processes.find((process) => process.id === id) ?? null,
      isListed: (id: string) => this.#listed.includes(id),
      canBootstrap: (nodes: readonly string[]) => this.#listed.every((id) => nodes.includes(id)),
    }
  }
}

describe('currentMembers', () => {
  it("the simulator takes the current members from the leader's configuration or, without a leader, from the newest committed configuration", () => {
    const fake = new FakeCluster(heldAt(2, 'a b c'), 'a', 'b', 'c').holds('a', heldAt(5, 'a b'))
    const ids = () => currentMembers(fake.cluster).members.map(({ id }) => id)
    expect(ids()).toEqual(['a', 'b', 'c'])
    fake.leaderId = 'a'
    expect(ids()).toEqual(['a', 'b'])
    fake.leaderId = null
    fake.newest = null
    expect(ids()).toEqual([])
  })
})

describe('isMember', () => {
  it("the simulator counts a node as a member only if it is in both the committed configuration and the leader's configuration", () => {
    const fake = new FakeCluster(heldAt(2, 'a b c'), 'a', 'b', 'c', 'd').holds('a', heldAt(5, 'a b d'))
    fake.leaderId = 'a'
    expect(['a', 'b', 'c', 'd', 'x'].filter((id) => isMember(fake.cluster, id))).toEqual(['a', 'b'])
  })

  it('the simulator counts the nodes in the bootstrap list as members until a configuration is committed', () => {
    const fake = new FakeCluster(null, 'a', 'b', 'c', 'd')
    expect(['a', 'd'].filter((id) => isMember(fake.cluster, id))).toEqual(['a'])
  })

  it('the simulator no longer counts a node as a member after the disk that it joined with has been wiped', () => {
    const fake = new FakeCluster(heldAt(2, 'a b'), 'a', 'b')
    const [, b] = fake.newest!.configuration.members
    Object.assign(b!, { storeId: 'lost' })
    expect(isMember(fake.cluster, 'b')).toBe(true)
    Object.assign(fake.process('b').disk, { wasWiped: true })
    expect(isMember(fake.cluster, 'b')).toBe(false)
  })
})

describe('canMakeProgress', () => {
  it('the simulator expects a cluster that is still bootstrapping to make progress only if all initial members are available', () => {
    for (const newest of [null, heldAt(1, 'a')]) {
      const { cluster } = new FakeCluster(newest, 'a', 'b', 'c')
      expect([canMakeProgress(cluster, ['a', 'b', 'c']), canMakeProgress(cluster, ['a', 'b'])]).toEqual([true, false])
    }
  })

  it('the simulator expects a set of nodes to make progress only if they form a quorum of the committed configuration', () => {
    const { cluster } = new FakeCluster(heldAt(3, 'a b c'), 'a', 'b', 'c')
    expect([canMakeProgress(cluster, ['a', 'b']), canMakeProgress(cluster, ['a'])]).toEqual([true, false])
  })

  it('the simulator expects a set of nodes to make progress only if they also form a quorum of any uncommitted configuration in their logs', () => {
    const fake = new FakeCluster(heldAt(3, 'a b c'), 'a', 'b', 'c', 'd', 'e')
    fake.holds('c', heldAt(7, 'c d e'))
    // Either of them would use the configuration a, b, c as leader.
    expect(canMakeProgress(fake.cluster, ['a', 'b'])).toBe(true)
    expect(canMakeProgress(fake.cluster, ['b', 'c'])).toBe(false)
    expect(canMakeProgress(fake.cluster, ['b', 'c', 'd'])).toBe(true)
  })

  it("when deciding whether a set of nodes can make progress, the simulator reads a stopped node's latest configuration from its disk", () => {
    const fake = new FakeCluster(heldAt(3, 'a b c'), 'a', 'b', 'c', 'd', 'e')
    const on = ({ index, configuration }: IndexedConfiguration): LogEntry => {
      return { index, term: 1, type: 'configuration', timestamp: 0, data: encodeConfiguration(configuration) }
    }
    fake.process('c').disk.entries.push(on(heldAt(4, 'b c')), on(heldAt(7, 'c d e')))
    fake.process('c').disk.entries.push({ index: 8, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array(0) })
    expect([canMakeProgress(fake.cluster, ['b', 'c']), canMakeProgress(fake.cluster, ['b', 'c', 'd'])]).toEqual([
      false,
      true,
    ])
  })
})

it("memoizeUntilChange caches a value until the simulated cluster's configuration or leader changes", () => {
  const fake = new FakeCluster(heldAt(2, 'a b'), 'a', 'b')
  const { cluster } = fake
  let asked = 0
  const answer = memoizeUntilChange(cluster, () => (asked += 1))
  expect([answer(), answer()]).toEqual([1, 1])
  Object.assign(cluster.invariants.configurations, { version: 1 })
  expect([answer(), answer()]).toEqual([2, 2])
  Object.assign(cluster, { leader: fake.process('b') })
  expect([answer(), answer()]).toEqual([3, 3])
})
