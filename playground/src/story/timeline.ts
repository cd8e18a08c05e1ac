// Groups the simulator's trace lines into the steps of the timeline (moments): one per fault, and one per input to the
// Raft core together with its effects. The trace has all the information needed (test/tools/trace-format.md), so no
// Raft logic is duplicated here.
import type { CoreView, NodeId } from 'helios-raft/core'
import type { StateView, StepBody } from '../../../dist/testing/trace/format.js'
import type { TraceLine } from '../../../dist/testing/trace/trace-lines.js'
import { dropOldEntries, entriesOf, restoredEntries } from './entries.js'
import { cutsAfter } from './links.js'
import type { SafetyViolation, Cuts, EntryView, Moment, NodeView, Narration } from './moment.js'
import { SafetyChecker } from './safety-checker.js'
import { narrate } from './narration.js'

/** Steps that are consequences of the preceding event. */
const FOLLOWING: ReadonlySet<string> = new Set([
  'becomeFollower',
  'becomePreCandidate',
  'becomeCandidate',
  'becomeLeader',
  'apply',
  'append',
  'commit',
  'compact',
  'configuration',
  'send',
  'durable',
  'stateMachineApplied',
  'violation',
])
const FROM_LEADER: ReadonlySet<string> = new Set(['appendEntries', 'heartbeat', 'installSnapshot'])

type Fields = Readonly<Record<string, unknown>>

interface TimelineOptions {
  /** The nodes to show before they start. */
  readonly nodes: readonly NodeId[]
  /** The initial entries on each node's disk. A trace records only their terms. */
  readonly texts?: ReadonlyMap<NodeId, readonly EntryView[]> | undefined
  /** How many moments are kept. @defaultValue all */
  readonly mostMoments?: number
  /**
   * Whether to check the safety rules here. The simulator runs stricter checks, and records their result in the trace.
   */
  readonly judges: boolean
  /** Whether a rule is switched off, so that Raft's guarantees don't apply. */
  readonly hasBug: boolean
}

export class Timeline {
  readonly moments: Moment[] = []
  /** The subset of moments that have narration. */
  readonly tellings: Moment[] = []
  /** How many earlier moments have been dropped. */
  forgotten = 0
  readonly #rules = new SafetyChecker()
  #nodes: ReadonlyMap<NodeId, NodeView> = new Map()
  #cuts: Cuts = new Set()

  readonly #maxMoments: number
  readonly #checksSafety: boolean
  readonly #hasBug: boolean

  constructor({ nodes, texts = new Map(), mostMoments = Number.POSITIVE_INFINITY, judges, hasBug }: TimelineOptions) {
    this.#hasBug = hasBug
    this.#maxMoments = mostMoments
    this.#checksSafety = judges
    this.#nodes = new Map(nodes.map((id) => [id, { ...UNKNOWN, id, log: texts.get(id) ?? [] }]))
  }

  /**
   * Processes one trace line.
   * @param core - the node's current core, for its election timer; null if there is none
   * @param steps - the number of simulation steps so far
   */
  take({ number, atMs, node: id, body }: TraceLine, core: CoreView | null = null, steps: number = 0): void {
    const before = this.#nodes.get(id) ?? { ...UNKNOWN, id }
    if (id !== 'world') {
      const after = { ...changed(before, atMs, body), patience: electionTimerOf(before, atMs, core) }
      this.#nodes = new Map(this.#nodes).set(id, after)
    }
    this.#cuts = cutsAfter(this.#cuts, body, [...this.#nodes.keys()])
    const told = narrate({ id, atMs, body, before, nodes: this.#nodes, hasBug: this.#hasBug })
    const breach = this.#rules.take(id, body, this.#nodes.get(id))
    const broken = violationIn(body) ?? (this.#checksSafety ? breach : null)
    const { committed } = this.#rules
    const last = this.moments.at(-1)
    const node = id === 'world' ? null : id
    const continues =
      last !== undefined && FOLLOWING.has(body.step) && last.atMs === atMs && (node === null || last.node === node)
    if (continues) {
      this.moments[this.moments.length - 1] = this.#joined(last, told, broken)
    } else {
      this.moments.push({
        line: number,
        atMs,
        node,
        nodes: this.#nodes,
        cuts: this.#cuts,
        told,
        broken,
        committed,
        steps,
      })
    }
    this.#recordNarration()
    this.#dropOldMoments()
  }

  #recordNarration(): void {
    const moment = this.moments.at(-1) as Moment
    if (moment.told.length === 0 && moment.broken === null) return
    if (this.tellings.at(-1)?.line === moment.line) this.tellings.pop()
    this.tellings.push(moment)
  }

  /** Drops the oldest moments to bound memory, because a run can last for hours. */
  #dropOldMoments(): void {
    if (this.moments.length <= this.#maxMoments) return
    const dropped = Math.floor(this.#maxMoments / 2)
    this.moments.splice(0, dropped)
    const oldest = this.moments[0] as Moment
    this.tellings.splice(
      0,
      Math.max(
        0,
        this.tellings.findIndex(({ line }) => line >= oldest.line),
      ),
    )
    this.forgotten += dropped
  }

  #joined(last: Moment, told: readonly Narration[], broken: SafetyViolation | null): Moment {
    return {
      ...last,
      nodes: this.#nodes,
      committed: this.#rules.committed,
      told: [...last.told, ...told],
      broken: last.broken ?? broken,
    }
  }
}

const UNKNOWN: NodeView = { id: '', isUp: false, state: null, log: [], baseIndex: 0, heardAt: 0, patience: null }

function electionTimerOf({ patience }: NodeView, atMs: number, core: CoreView | null): NodeView['patience'] {
  if (core === null || core.role === 'leader') return null
  const until = atMs + core.electionDeadline - core.now
  return patience !== null && Math.abs(patience.until - until) < 0.01 ? patience : { from: atMs, until }
}

function violationIn({ step, check, problem }: StepBody): SafetyViolation | null {
  if (step !== 'violation' || typeof problem !== 'string') return null
  return { check: typeof check === 'string' ? check : null, problem }
}

function changed(node: NodeView, atMs: number, body: StepBody): NodeView {
  const { step } = body
  if (step === 'send') return node
  if (step === 'start' || step === 'restart') return { ...node, isUp: true, heardAt: atMs }
  if (step === 'crash' || step === 'stopped' || step === 'fatal') return { ...saved(node), isUp: false, state: null }
  const state = (body['state'] as StateView | null | undefined) ?? null
  if (step === 'init') return { ...node, state, heardAt: atMs, ...restoredEntries(body, node.log) }
  const message = ((body['event'] as Fields | undefined)?.['message'] ?? {}) as Fields
  const isLeader = FROM_LEADER.has(String(message['type'])) && message['term'] === state?.currentTerm
  const heardAt = isLeader || state?.role === 'leader' ? atMs : node.heardAt
  if (step === 'append') return { ...node, state, heardAt, log: entriesOf(node, body) }
  const isInstalled = (body['event'] as Fields | undefined)?.['outcome'] === 'installed'
  if (isInstalled && state !== null) return { ...node, state, heardAt, log: [], baseIndex: state.lastIndex }
  if (step === 'compact') return { ...node, state, heardAt, ...dropOldEntries(node, Number(body['last'])) }
  return { ...node, state: state ?? node.state, heardAt }
}

/** Returns the node with only its persisted entries, as after a crash. */
function saved(node: NodeView): NodeView {
  const durable = node.state?.persisted.index ?? Number.POSITIVE_INFINITY
  return { ...node, log: node.log.filter(({ index }) => index <= durable) }
}
