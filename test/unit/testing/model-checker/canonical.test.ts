// When the model checker treats two cluster states as equal: renamed nodes, different times, and cloned states.
import { describe, expect, it } from 'vitest'
import type { Progress } from '../../../../src/core/progress.js'
import type { CoreState } from '../../../../src/core/state.js'
import { normalizeTime } from '../../../../src/testing/model-checker/abstract-time.js'
import { symmetriesOf } from '../../../../src/testing/model-checker/configurations.js'
import type { Model } from '../../../../src/testing/model-checker/model.js'
import { Search } from '../../../../src/testing/model-checker/search.js'
import { Canonical } from '../../../../src/testing/model-checker/canonical.js'
import { Environment } from '../../../../src/testing/model-checker/environment.js'
import { PairMap, VisitedSet } from '../../../../src/testing/model-checker/hash-tables.js'
import { NO_HISTORY } from '../../../../src/testing/model-checker/history.js'
import { cloneCore, type NodeState, nodeText } from '../../../../src/testing/model-checker/node-state.js'
import { permutationsOf } from '../../../../src/testing/model-checker/symmetry.js'
import { Tables } from '../../../../src/testing/model-checker/tables.js'
import { SMALL } from './support.js'

const environment = new Environment({ ...SMALL, disks: 'slow', heartbeats: 'any', reads: 1 })

/** Returns the state and sent packets of `leader` after `voter` elected it, with its write still in flight. */
function elected(leader: number, voter: number): readonly [NodeState, ReturnType<Environment['step']>['sent']] {
  const local = { type: 'local', parameter: 0 } as const
  const campaign = environment.step(environment.initial(leader), { ...local, action: 'electionTimeout' })
  const asks = environment.step(campaign.state, { ...local, action: 'persist' })
  const message = { type: 'requestVoteResponse', term: 1, voteGranted: true } as const
  const won = environment.step(asks.state, {
    type: 'deliver',
    packet: { from: voter, to: leader, message },
    isLate: false,
  })
  return [won.state, won.sent]
}

function hashOf(leader: number, voter: number): number[] {
  const tables = new Tables(environment)
  const [state, sent] = elected(leader, voter)
  const nodes = [0, 1, 2].map((node) => tables.node(node === leader ? state : environment.initial(node)))
  const canonical = new Canonical(tables)
  const packets = sent.map((packet) => tables.packet(packet))
  canonical.hash({ nodes, history: tables.history(NO_HISTORY), packets })
  return [...canonical.words]
}

describe('cloneCore', () => {
  it('cloneCore shares no mutable state with the original', () => {
    const [{ core }] = elected(0, 1)
    const before = structuredClone(core)
    const clone = cloneCore(core)
    expect(clone).toEqual(core)
    clone.currentTerm += 1
    clone.log.runs.push({ first: 2, term: 2 })
    clone.log.configurations.pop()
    clone.log.lastIndex += 1
    clone.roundVotes.add('e')
    clone.termVotes.clear()
    for (const progress of clone.progress.values()) {
      progress.inflight.push(7)
      progress.matchIndex += 1
    }
    clone.reads.push({ id: 1, origin: null, boot: 1, round: null, readIndex: 0 })
    clone.forwardedReads.set(1, 1)
    clone.forwardOrigins.set('b', { boot: 1, highestAccepted: 0, highestSeen: 0, silentUpTo: 0, answers: new Map() })
    expect(core).toEqual(before)
  })
})

describe('canonical cluster hash', () => {
  it('the model checker gives the same hash to cluster states that differ only in the naming of the nodes', () => {
    const hashes = [hashOf(0, 1), hashOf(0, 2), hashOf(1, 0), hashOf(1, 2), hashOf(2, 0), hashOf(2, 1)]
    for (const hash of hashes) expect(hash).toEqual(hashes[0])
  })

  it('the model checker gives different hashes to cluster states that differ in one in-flight message or one vote', () => {
    const tables = new Tables(environment)
    const canonical = new Canonical(tables)
    const [state, sent] = elected(0, 1)
    const nodes = [tables.node(state), tables.node(environment.initial(1)), tables.node(environment.initial(2))]
    const packets = sent.map((packet) => tables.packet(packet))
    const history = tables.history(NO_HISTORY)
    const hash = (cluster: { nodes: number[]; packets: number[] }): string => {
      canonical.hash({ ...cluster, history })
      return canonical.words.join()
    }
    const voted = { ...state, core: { ...state.core, votedFor: 'b' } }
    const hashes = [
      hash({ nodes, packets }),
      hash({ nodes, packets: packets.slice(1) }),
      hash({ nodes: [tables.node(voted), ...nodes.slice(1)], packets }),
    ]
    expect(new Set(hashes).size).toBe(3)
    expect(hash({ nodes, packets: packets.toReversed() })).toBe(hashes[0])
  })

  it("the model checker's hash of a cluster state is the same whether computed incrementally or from scratch", () => {
    const tables = new Tables(environment)
    const canonical = new Canonical(tables)
    const [state, sent] = elected(0, 1)
    const nodes = [tables.node(state), tables.node(environment.initial(1)), tables.node(environment.initial(2))]
    const packets = sent.map((packet) => tables.packet(packet))
    const cluster = { nodes, history: tables.history(NO_HISTORY), packets }
    canonical.hash(cluster)
    const whole = canonical.words.join()
    canonical.begin(packets.slice(0, 1))
    canonical.hash(cluster, true)
    expect(canonical.words.join()).toBe(whole)
  })
})

describe('nodeText', () => {
  it("nodeText, the model checker's key for a node's state, ignores timers and the PRNG state", () => {
    const [state] = elected(0, 1)
    const later = { ...state, core: cloneCore(state.core) }
    later.core.electionDeadline += 17
    later.core.quorumCheckSince -= 3
    later.core.prng = 99
    normalizeTime(later.core, { contact: true, leases: false, boots: false, echoes: false })
    expect(nodeText(later, [0, 1, 2])).toBe(nodeText(state, [0, 1, 2]))
  })

  it('normalizeTime clears the delays that would keep a leader without a quorum from stepping down', () => {
    const [{ core }] = elected(0, 1)
    const delayed = { ...cloneCore(core), lateTickAt: core.now, preVoteMs: 1, rejectedRivalTerm: 1 }
    normalizeTime(delayed, { contact: false, leases: false, boots: false, echoes: false })
    expect(delayed).toEqual(core)
  })

  it('the model checker treats leader states as distinct if their changes wait for different heartbeat rounds', () => {
    const [state] = elected(0, 1)
    const request = {
      id: 1,
      origin: null,
      boot: 1,
      askedAt: 0,
      force: false,
      asked: { type: 'set', members: [] },
    } as const
    const sent = { index: 1, sentAt: 0, positions: [] }
    const texts = [undefined, { ...sent, round: 1 }, { ...sent, round: 2 }].map((confirmation) => {
      const change = { ...request, phase: 'catchingUp', wanted: [], catchUps: [], confirmation } as const
      return nodeText({ ...state, core: { ...state.core, change } }, [0, 1, 2])
    })
    expect(new Set(texts).size).toBe(3)
  })

  it.each<Partial<CoreState>>([{ knownCommitIndex: 1 }, { knownCommitTerm: 1 }, { matchResetCount: 1 }])(
    'the model checker treats node states as distinct if they differ only in the Raft core field %o',
    (change) => {
      const [state] = elected(0, 1)
      expect(nodeText({ ...state, core: { ...state.core, ...change } }, [0, 1, 2])).not.toBe(nodeText(state, [0, 1, 2]))
    },
  )

  it.each<Partial<Progress>>([
    { session: 7 },
    { deniedIndex: 1 },
    { lostEntries: { firstIndex: 1, lastIndex: 1, isRepaired: false } },
    { peerSentMs: 0 },
  ])(
    'the model checker treats leader states as distinct if they differ only in the peer progress field %o',
    (change) => {
      const [state] = elected(0, 1)
      const core = cloneCore(state.core)
      Object.assign(core.progress.get('b')!, change)
      expect(nodeText({ ...state, core }, [0, 1, 2])).not.toBe(nodeText(state, [0, 1, 2]))
    },
  )

  it("the model checker's key for a node's state, after permuting node ids, equals the key from a run with the roles permuted the same way", () => {
    expect(nodeText(elected(0, 1)[0], [2, 0, 1])).toBe(nodeText(elected(2, 0)[0], [0, 1, 2]))
  })
})

describe('symmetriesOf', () => {
  const symmetries = (model: Partial<Model>) => symmetriesOf({ ...SMALL, ...model }).map((one) => one.join(''))

  it("the model checker's symmetry reduction uses all permutations of the nodes if the nodes are interchangeable", () => {
    expect(symmetries({}).length).toBe(6)
  })

  it("the model checker's symmetry reduction uses only node permutations that preserve voters, learners, candidates and allowed membership changes", () => {
    expect(symmetries({ voters: 2, learners: 2 })).toEqual(['0123', '0132', '1023', '1032'])
    expect(symmetries({ changes: [[0]] })).toEqual(['012', '021'])
    expect(symmetries({ changes: [[0], [1]] })).toEqual(['012', '102'])
    expect(symmetries({ candidates: [1] })).toEqual(['012', '210'])
  })

  it("the model checker's symmetry reduction never swaps a node whose disk may be rolled back with a node whose disk may not", () => {
    expect(symmetries({ oldDisks: [1] })).toEqual(['012', '210'])
  })

  it('the model checker treats two membership changes as equivalent only if they differ just by a renaming of nodes', {
    tags: 'slow',
  }, () => {
    const model = { ...SMALL, start: { type: 'led' }, changes: [[0], [1]], maxChanges: 1 } as const
    const { states } = new Search(model).run()
    // Node 0 is the leader, so a change that involves it differs from one that involves only the followers.
    expect(new Search({ ...model, changes: [[1], [2]] }).run().states).not.toBe(states)
    expect(new Search({ ...model, changes: [[0], [2]] }).run().states).toBe(states)
  })
})

describe('permutationsOf', () => {
  it('permutationsOf returns every permutation, starting with the identity', () => {
    expect(permutationsOf(3)[0]).toEqual([0, 1, 2])
    expect(new Set(permutationsOf(4).map((one) => one.join())).size).toBe(24)
  })
})

describe('VisitedSet and PairMap', () => {
  it('VisitedSet and PairMap keep their entries when they grow', { tags: 'slow' }, () => {
    const visited = new VisitedSet(16)
    const pairs = new PairMap(16)
    for (let number = 0; number < 5_000; number++) {
      expect(visited.add(number % 7, number, 1)).toBe(true)
      pairs.set(number % 100, number, number * 2)
    }
    expect(visited.size).toBe(5_000)
    for (let number = 0; number < 5_000; number++) {
      expect(visited.add(number % 7, number, 1)).toBe(false)
      expect(pairs.get(number % 100, number)).toBe(number * 2)
    }
    expect(pairs.get(1, 0)).toBeUndefined()
  })
})
