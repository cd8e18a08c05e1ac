// Groups the simulator's trace lines into the steps of the timeline (moments): one per fault, and one per input to the
// Raft core together with its effects. The trace has all the information needed (test/tools/trace-format.md), so no
// Raft logic is duplicated here.
import type { CoreView, NodeId } from 'helios-raft/core'
import type { StateView, StepBody } from '../../../dist/testing/trace/format.js'
import type { TraceLine } from '../../../dist/testing/trace/trace-lines.js'
import { addedEntries, dropOldEntries, keyOf, logWith, restoredEntries } from './entries.js'
import { cutsAfter } from './links.js'
import type { SafetyViolation, Cuts, EntryView, Moment, NodeView } from './moment.js'
import { SafetyChecker } from './safety-checker.js'
import { narrate } from './narration.js'
import type { Fields } from './step-context.js'

/** Steps that are consequences of the preceding event. */
const FOLLOWING: ReadonlySet<string> = new Set([
  'init',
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
  'forwardLost',
  'durable',
  'stateMachineApplied',
  'violation',
])
/** Steps that set up a scene. They share a moment, because a node that hasn't started yet would look dead. */
const OPENING: ReadonlySet<string> = new Set(['initialEntry', 'start', 'init', 'configuration'])
const FROM_LEADER: ReadonlySet<string> = new Set(['appendEntries', 'heartbeat', 'installSnapshot'])

interface TimelineOptions {
  /** The nodes to show before they start. */
  readonly nodes: readonly NodeId[]
  /** How many moments are kept. @defaultValue all */
  readonly mostMoments?: number
  /**
   * Whether the playground simulated the run. If so, the safety rules are checked here. The library's simulator runs
   * stricter checks, and records their result in the trace.
   */
  readonly isFromPlayground: boolean
  /** Whether a rule is switched off, so that Raft's guarantees don't apply. */
  readonly hasBug: boolean
}

export class Timeline {
  readonly moments: Moment[] = []
  /** The subset of moments that have narration. */
  readonly tellings: Moment[] = []
  /** How many earlier moments have been dropped. */
  forgotten = 0
  /** The moment of the first violation. It is kept when the moments around it are dropped. */
  firstViolation: Moment | null = null
  readonly #rules = new SafetyChecker()
  #nodes: ReadonlyMap<NodeId, NodeView> = new Map()
  #cuts: Cuts = new Set()
  /** Every entry of the run, by `keyOf`. A node's disk may still hold one that its memory has dropped. */
  readonly #entries = new Map<string, EntryView>()
  /** The first step of the latest moment. */
  #cause: StepBody = { step: '' }

  readonly #maxMoments: number
  readonly #isFromPlayground: boolean
  readonly #hasBug: boolean

  constructor({ nodes, mostMoments = Number.POSITIVE_INFINITY, isFromPlayground, hasBug }: TimelineOptions) {
    this.#hasBug = hasBug
    this.#maxMoments = mostMoments
    this.#isFromPlayground = isFromPlayground
    this.#nodes = new Map(nodes.map((id) => [id, { ...UNKNOWN, id }]))
  }

  /**
   * Processes one trace line.
   * @param core - the node's current core, for its election timer; null if there is none
   * @param steps - the number of simulation steps so far
   */
  take(line: TraceLine, core: CoreView | null = null, steps: number = 0): void {
    const { number, atMs, node: id, body } = line
    const earlier = this.#continuesMoment(line) ? this.moments.pop() : undefined
    if (earlier === undefined) this.#cause = body
    const before = this.#nodes.get(id) ?? { ...UNKNOWN, id }
    if (id !== 'world') {
      const after = { ...this.#changed(before, line), patience: electionTimerOf(before, atMs, core) }
      this.#nodes = new Map(this.#nodes).set(id, after)
    }
    this.#cuts = cutsAfter(this.#cuts, body, [...this.#nodes.keys()])
    const committedBefore = this.#rules.committed
    const breach = this.#rules.take(id, body, this.#nodes.get(id))
    const cluster = { nodes: this.#nodes, cuts: this.#cuts, committed: this.#rules.committed }
    const run = { hasBug: this.#hasBug, isFromPlayground: this.#isFromPlayground }
    const told = narrate({ id, atMs, body, cause: this.#cause, before, committedBefore, ...cluster, ...run })
    this.#add({
      ...cluster,
      line: earlier?.line ?? number,
      lastLine: number,
      atMs,
      node: earlier?.node ?? (id === 'world' ? null : id),
      told: [...(earlier?.told ?? []), ...told],
      broken: earlier?.broken ?? violationIn(body) ?? (this.#isFromPlayground ? breach : null),
      steps,
    })
    this.#dropOldMoments()
  }

  /** Returns whether a line belongs to the latest moment. An action is one moment, so that one Back undoes it. */
  #continuesMoment({ atMs, node, body: { step } }: TraceLine): boolean {
    const last = this.moments.at(-1)
    if (last?.atMs !== atMs) return false
    if (OPENING.has(step) && OPENING.has(this.#cause.step)) return true
    if (node !== 'world' && node !== last.node) return false
    return FOLLOWING.has(step) || (this.#cause.step === 'impatience' && (step === 'tick' || step === 'timeout'))
  }

  #changed(node: NodeView, { atMs, body }: TraceLine): NodeView {
    const after = changed(node, atMs, body)
    if (body.step === 'init') return { ...after, ...restoredEntries(body, this.#entries) }
    const entries = addedEntries(body)
    for (const entry of entries) this.#entries.set(keyOf(entry), entry)
    return entries.length === 0 ? after : { ...after, log: logWith(node, entries) }
  }

  #add(moment: Moment): void {
    this.moments.push(moment)
    if (moment.broken !== null && (this.firstViolation ?? moment).line === moment.line) this.firstViolation = moment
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
  if (step === 'init') return { ...node, state, heardAt: atMs }
  const message = ((body['event'] as Fields | undefined)?.['message'] ?? {}) as Fields
  const isLeader = FROM_LEADER.has(String(message['type'])) && message['term'] === state?.currentTerm
  const heardAt = isLeader || state?.role === 'leader' ? atMs : node.heardAt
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
