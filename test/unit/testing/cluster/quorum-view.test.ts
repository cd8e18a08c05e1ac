// Which nodes a simulated cluster needs to make progress, given the configurations that its nodes hold, committed or
// not.
import { describe, expect, it } from 'vitest'
import { encodeConfiguration, type LogEntry } from '../../../../src/core/index.js'
import type { ClusterView } from '../../../../src/testing/cluster/cluster-view.js'
import type { HeldConfiguration } from '../../../../src/testing/checkers/committed-log.js'
import { canGoOn, currentMembers, isMember, whileUnchanged } from '../../../../src/testing/cluster/quorum-view.js'
import { heldAt } from '../configurations.js'

interface Process {
  readonly id: string
  current: { readonly witness: { readonly configuration: HeldConfiguration | null } } | null
  readonly disk: {
    readonly entries: LogEntry[]
    readonly wasWiped: boolean
    readonly identity: null
    readonly past: { forgotten: null }
  }
}

/** A minimal fake cluster: each node's configuration, the committed configuration, and the leader. */
class Stage {
  newest: HeldConfiguration | null
  version = 0
  leaderId: string | null = null
  readonly processes: Process[]
  readonly #listed = ['a', 'b', 'c']

  constructor(newest: HeldConfiguration | null, ...ids: string[]) {
    this.newest = newest
    this.processes = ids.map((id) => ({
      id,
      current: null,
      disk: { entries: [], wasWiped: false, identity: null, past: { forgotten: null } },
    }))
  }

  holds(id: string, held: HeldConfiguration): this {
    this.process(id).current = { witness: { configuration: held } }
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
      canFound: (nodes: readonly string[]) => this.#listed.every((id) => nodes.includes(id)),
    }
  }
}

describe('currentMembers', () => {
  it("currentMembers returns the leader's configuration, else the newest committed one, else no members", () => {
    const stage = new Stage(heldAt(2, 'a b c'), 'a', 'b', 'c').holds('a', heldAt(5, 'a b'))
    const ids = () => currentMembers(stage.cluster).members.map(({ id }) => id)
    expect(ids()).toEqual(['a', 'b', 'c'])
    stage.leaderId = 'a'
    expect(ids()).toEqual(['a', 'b'])
    stage.leaderId = null
    stage.newest = null
    expect(ids()).toEqual([])
  })
})

describe('isMember', () => {
  it("isMember requires a node to be in both the committed configuration and the leader's", () => {
    const stage = new Stage(heldAt(2, 'a b c'), 'a', 'b', 'c', 'd').holds('a', heldAt(5, 'a b d'))
    stage.leaderId = 'a'
    expect(['a', 'b', 'c', 'd', 'x'].filter((id) => isMember(stage.cluster, id))).toEqual(['a', 'b'])
  })

  it('isMember uses the bootstrap list while nothing is committed', () => {
    const stage = new Stage(null, 'a', 'b', 'c', 'd')
    expect(['a', 'd'].filter((id) => isMember(stage.cluster, id))).toEqual(['a'])
  })

  it('isMember is false for a node that lost the store recorded in the configuration', () => {
    const stage = new Stage(heldAt(2, 'a b'), 'a', 'b')
    const [, b] = stage.newest!.configuration.members
    Object.assign(b!, { storeId: 'lost' })
    expect(isMember(stage.cluster, 'b')).toBe(true)
    Object.assign(stage.process('b').disk, { wasWiped: true })
    expect(isMember(stage.cluster, 'b')).toBe(false)
  })
})

describe('canGoOn', () => {
  it('canGoOn requires every initial member until the cluster is bootstrapped', () => {
    for (const newest of [null, heldAt(1, 'a')]) {
      const { cluster } = new Stage(newest, 'a', 'b', 'c')
      expect([canGoOn(cluster, ['a', 'b', 'c']), canGoOn(cluster, ['a', 'b'])]).toEqual([true, false])
    }
  })

  it('canGoOn requires a quorum of the committed configuration', () => {
    const { cluster } = new Stage(heldAt(3, 'a b c'), 'a', 'b', 'c')
    expect([canGoOn(cluster, ['a', 'b']), canGoOn(cluster, ['a'])]).toEqual([true, false])
  })

  it('canGoOn also requires a quorum of any later configuration that one of the given nodes holds', () => {
    const stage = new Stage(heldAt(3, 'a b c'), 'a', 'b', 'c', 'd', 'e')
    stage.holds('c', heldAt(7, 'c d e'))
    // Either of them would use the configuration a, b, c as leader.
    expect(canGoOn(stage.cluster, ['a', 'b'])).toBe(true)
    expect(canGoOn(stage.cluster, ['b', 'c'])).toBe(false)
    expect(canGoOn(stage.cluster, ['b', 'c', 'd'])).toBe(true)
  })

  it('canGoOn uses the last configuration on the disk of a node that is down', () => {
    const stage = new Stage(heldAt(3, 'a b c'), 'a', 'b', 'c', 'd', 'e')
    const on = ({ index, configuration }: HeldConfiguration): LogEntry => {
      return { index, term: 1, type: 'configuration', timestamp: 0, data: encodeConfiguration(configuration) }
    }
    stage.process('c').disk.entries.push(on(heldAt(4, 'b c')), on(heldAt(7, 'c d e')))
    stage.process('c').disk.entries.push({ index: 8, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array(0) })
    expect([canGoOn(stage.cluster, ['b', 'c']), canGoOn(stage.cluster, ['b', 'c', 'd'])]).toEqual([false, true])
  })
})

it('whileUnchanged recomputes only when the configuration or the leader changes', () => {
  const stage = new Stage(heldAt(2, 'a b'), 'a', 'b')
  const { cluster } = stage
  let asked = 0
  const answer = whileUnchanged(cluster, () => (asked += 1))
  expect([answer(), answer()]).toEqual([1, 1])
  Object.assign(cluster.invariants.configurations, { version: 1 })
  expect([answer(), answer()]).toEqual([2, 2])
  Object.assign(cluster, { leader: stage.process('b') })
  expect([answer(), answer()]).toEqual([3, 3])
})
