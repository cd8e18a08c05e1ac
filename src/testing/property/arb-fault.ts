// Generates a single fault, and provides the faults that revert it. Shrinks towards the first node, unsplit groups,
// two-way cuts, and small numbers.
import type { NodeId } from '../../core/types.js'
import type { FaultKind } from '../cluster/fault-plan.js'
import { HEALTHY_DISK } from '../disk/virtual-disk.js'
import { HEALTHY_LINKS } from '../world/link-faults.js'
import type { Arbitrary, FastCheck } from '../base/fast-check.js'

type FaultType = FaultKind['type']

/** Upper limits for a process pause, message latency and write latency, in ms. */
const LONGEST_MS = { pause: 3_000, latency: 300, write: 500 } as const

interface FaultConstraints {
  readonly nodes: readonly NodeId[]
  readonly types: readonly FaultType[]
}

/**
 * Returns a fast-check arbitrary for a fault of one of the given `types`, or null if all of those types need more nodes
 * than there are.
 */
export function arbFaultKind(fc: FastCheck, { nodes, types }: FaultConstraints): Arbitrary<FaultKind> | null {
  const arbitraries = [...new Set(types)].flatMap((type): Arbitrary<FaultKind>[] => {
    const isBetween = type === 'partition' || type === 'cut' || type === 'clog' || type === 'reset'
    if (isBetween && nodes.length < 2) return []
    return [MAKERS[type](fc, { nodes, types })]
  })
  return arbitraries.length === 0 ? null : fc.oneof(...arbitraries)
}

/** Returns the faults that revert a fault, in order. Empty if it ends by itself. */
export function recoveryOf(fault: FaultKind, otherNode: NodeId): readonly FaultKind[] {
  switch (fault.type) {
    case 'crash':
    case 'stop':
    case 'failWrite':
    case 'wipe':
    case 'putBack':
      // If the fault targets `leader`, the affected node isn't known in advance, so restart an arbitrary node. That is
      // harmless, because restarting a running node is a no-op.
      return [{ type: 'restart', node: fault.node === 'leader' ? otherNode : fault.node }]
    case 'hangDisk':
    case 'fullDisk': {
      const node = fault.node === 'leader' ? otherNode : fault.node
      return [
        { type: 'crash', node },
        { type: 'restart', node },
      ]
    }
    case 'copyDisk':
      return [{ ...fault, type: 'putBack' }, ...recoveryOf({ ...fault, type: 'putBack' }, otherNode)]
    case 'partition':
    case 'cut':
    case 'narrowPort':
      return [{ type: 'heal' }]
    case 'slowDisk':
      return [{ ...fault, writeMs: HEALTHY_DISK.writeMs }]
    case 'link':
      return [{ type: 'link', lossRatio: 0, duplicateRatio: 0, latencyMs: HEALTHY_LINKS.latencyMs }]
    case 'clockRate':
      return [{ ...fault, ratio: 1 }]
    case 'wallClock':
      return [{ ...fault, aheadMs: 0 }]
    case 'address':
    case 'clog':
    case 'slowLine':
    case 'heal':
    case 'pause':
    case 'suspend':
    case 'reset':
    case 'restart':
    case 'resume':
    case 'rotDisk':
    case 'stranger':
    case 'transfer':
    case 'snapshot':
    case 'upgrade':
    case 'add':
    case 'promote':
    case 'demote':
    case 'remove':
    case 'members':
      return []
  }
}

type Maker = (fc: FastCheck, constraints: FaultConstraints) => Arbitrary<FaultKind>

function atNode(
  type:
    | 'crash'
    | 'stop'
    | 'hangDisk'
    | 'failWrite'
    | 'fullDisk'
    | 'rotDisk'
    | 'wipe'
    | 'copyDisk'
    | 'putBack'
    | 'stranger'
    | 'transfer'
    | 'snapshot'
    | 'promote'
    | 'demote'
    | 'remove',
): Maker {
  return (fc, { nodes }) => arbNode(fc, nodes).map((node) => ({ type, node }))
}

const MAKERS: Readonly<Record<FaultType, Maker>> = {
  heal: (fc) => fc.constant({ type: 'heal' }),
  upgrade: (fc) => fc.constant({ type: 'upgrade' }),
  crash: atNode('crash'),
  stop: atNode('stop'),
  restart: (fc, { nodes }) => fc.constantFrom(...nodes).map((node) => ({ type: 'restart', node })),
  failWrite: atNode('failWrite'),
  hangDisk: atNode('hangDisk'),
  fullDisk: atNode('fullDisk'),
  rotDisk: atNode('rotDisk'),
  wipe: atNode('wipe'),
  copyDisk: atNode('copyDisk'),
  putBack: atNode('putBack'),
  stranger: atNode('stranger'),
  transfer: atNode('transfer'),
  snapshot: atNode('snapshot'),
  add: (fc, { nodes }) => {
    const suffrage = fc.constantFrom('voter', 'learner')
    return fc.tuple(fc.constantFrom(...nodes), suffrage).map(([node, as]) => ({ type: 'add', node, suffrage: as }))
  },
  promote: atNode('promote'),
  demote: atNode('demote'),
  remove: atNode('remove'),
  members: (fc, { nodes }) => {
    return fc.subarray([...nodes], { minLength: 1 }).map((voters) => ({ type: 'members', voters }))
  },
  resume: (fc, { nodes }) => fc.constantFrom(...nodes).map((node) => ({ type: 'resume', node })),
  narrowPort: (fc, { nodes }) => {
    const maxBytes = fc.constantFrom(1_400, 250)
    return fc.tuple(arbNode(fc, nodes), maxBytes).map(([node, most]) => ({ type: 'narrowPort', node, maxBytes: most }))
  },
  clockRate: (fc, { nodes }) => {
    // Generate clock rates in steps of 0.001, so that fast-check shrinks them towards 1.
    const rate = fc.integer({ min: -100, max: 100 }).map((steps) => (1_000 + steps) / 1_000)
    return fc.tuple(fc.constantFrom(...nodes), rate).map(([node, ratio]) => ({ type: 'clockRate', node, ratio }))
  },
  wallClock: (fc, { nodes }) => {
    const aheadMs = fc.integer({ min: -3_600_000, max: 3_600_000 })
    return fc.tuple(arbNode(fc, nodes), aheadMs).map(([node, ms]) => ({ type: 'wallClock', node, aheadMs: ms }))
  },
  clog: (fc, { nodes }) => {
    const forMs = fc.integer({ min: 1, max: LONGEST_MS.pause })
    return fc.tuple(arbPair(fc, nodes), forMs).map(([[from, to], duration]) => {
      return { type: 'clog', from, to, forMs: duration }
    })
  },
  slowLine: (fc, { nodes }) => {
    const forMs = fc.integer({ min: 1, max: LONGEST_MS.pause })
    return fc.tuple(fc.constantFrom(...nodes), fc.constantFrom(64, 1_000), forMs).map(([node, rate, duration]) => {
      return { type: 'slowLine', node, kbitPerSecond: rate, forMs: duration }
    })
  },
  address: (fc, { nodes }) => {
    const forMs = fc.integer({ min: 1, max: LONGEST_MS.pause })
    const is = fc.constantFrom('silent', 'unknown', 'taken')
    return fc.tuple(fc.constantFrom(...nodes), is, forMs).map(([node, trouble, duration]) => {
      return { type: 'address', node, is: trouble, forMs: duration }
    })
  },
  partition: (fc, { nodes }) => arbPartition(fc, nodes),
  cut: arbCut,
  pause: (fc, { nodes }) => {
    const forMs = fc.integer({ min: 1, max: LONGEST_MS.pause })
    return fc.tuple(arbNode(fc, nodes), forMs).map(([node, duration]) => ({ type: 'pause', node, forMs: duration }))
  },
  suspend: (fc, { nodes }) => {
    const forMs = fc.integer({ min: 1, max: LONGEST_MS.pause })
    return fc.tuple(arbNode(fc, nodes), forMs).map(([node, duration]) => ({ type: 'suspend', node, forMs: duration }))
  },
  reset: (fc, { nodes }) => arbPair(fc, nodes).map((pair) => ({ type: 'reset', nodes: pair })),
  slowDisk: (fc, { nodes }) => {
    return fc
      .tuple(arbNode(fc, nodes), arbSpan(fc, LONGEST_MS.write))
      .map(([node, writeMs]) => ({ type: 'slowDisk', node, writeMs }))
  },
  link: (fc) => {
    const percent = (max: number): Arbitrary<number> => fc.integer({ min: 0, max }).map((value) => value / 100)
    return fc
      .tuple(percent(50), percent(50), arbSpan(fc, LONGEST_MS.latency))
      .map(([lossRatio, duplicateRatio, latencyMs]) => ({ type: 'link', lossRatio, duplicateRatio, latencyMs }))
  },
}

function arbNode(fc: FastCheck, nodes: readonly NodeId[]): Arbitrary<NodeId | 'leader'> {
  return fc.constantFrom(...nodes, 'leader', 'leader')
}

function arbPair(fc: FastCheck, nodes: readonly NodeId[]): Arbitrary<readonly [NodeId, NodeId]> {
  const { length } = nodes
  return fc
    .tuple(fc.nat(length - 1), fc.integer({ min: 1, max: length - 1 }))
    .map(([at, by]) => [nodes[at] as NodeId, nodes[(at + by) % length] as NodeId] as const)
}

function arbSpan(fc: FastCheck, longestMs: number): Arbitrary<readonly [number, number]> {
  return fc
    .tuple(fc.integer({ min: 1, max: longestMs }), fc.nat(longestMs))
    .map(([min, more]) => [min, min + more] as const)
}

/** Generates a partition that puts each node in one of up to three groups. It shrinks towards a single group. */
function arbPartition(fc: FastCheck, nodes: readonly NodeId[]): Arbitrary<FaultKind> {
  return fc.tuple(...nodes.map(() => fc.nat(2))).map((places) => {
    const groups = [0, 1, 2].map((group) => nodes.filter((_, at) => places[at] === group))
    return { type: 'partition', groups: groups.filter((group) => group.length > 0) }
  })
}

/**
 * Generates a one-way link cut. If partitions are allowed, it may instead isolate the sender completely, and it shrinks
 * towards that form.
 */
function arbCut(fc: FastCheck, { nodes, types }: FaultConstraints): Arbitrary<FaultKind> {
  const isOneWay = types.includes('partition') ? fc.boolean() : fc.constant(true)
  return fc.tuple(arbPair(fc, nodes), isOneWay).map(([[from, to], oneWay]): FaultKind => {
    if (oneWay) return { type: 'cut', from, to }
    return { type: 'partition', groups: [[from], nodes.filter((node) => node !== from)] }
  })
}
