// Checks three safety properties of Raft (figure 3 of the paper) in runs that are simulated on the page. A trace of the simulator
// already has the result of its own, stricter checks.
import type { NodeId } from 'helios-raft/core'
import type { StepBody } from '../../../dist/testing/trace/format.js'
import type { SafetyViolation, NodeView } from './moment.js'

export class SafetyChecker {
  readonly #leaders = new Map<number, NodeId>()
  /** The node that first committed each entry, at index - 1. */
  readonly #committers: NodeId[] = []
  /** Terms of the committed entries. The array is replaced, never mutated. */
  committed: readonly number[] = []

  #isBroken = false

  /** Checks one step. Only the first violation is returned, because later ones are its consequences. */
  take(id: NodeId, body: StepBody, node: NodeView | undefined): SafetyViolation | null {
    const broken = node === undefined ? null : this.#check(id, body, node)
    if (broken === null || this.#isBroken) return null
    this.#isBroken = true
    return broken
  }

  #check(id: NodeId, body: StepBody, node: NodeView): SafetyViolation | null {
    if (body.step === 'becomeLeader') return this.#checkLeader(id, Number(body['term']), node)
    if (body.step === 'commit') return this.#checkCommit(id, Number(body['first']), Number(body['last']), node)
    return null
  }

  #checkLeader(id: NodeId, term: number, node: NodeView): SafetyViolation | null {
    const other = this.#leaders.get(term)
    this.#leaders.set(term, id)
    if (other !== undefined && other !== id) {
      return { check: 'election-safety', problem: `${other} and ${id} both lead term ${term}` }
    }
    const lacks = this.committed.findIndex((committed, at) => {
      const held = node.log[at - node.baseIndex]?.term
      return committed !== 0 && at >= node.baseIndex && held !== committed
    })
    if (lacks < 0) return null
    return {
      check: 'leader-completeness',
      problem: `${id} leads term ${term} without entry ${lacks + 1}, which was committed`,
    }
  }

  #checkCommit(id: NodeId, first: number, last: number, { log, baseIndex }: NodeView): SafetyViolation | null {
    const committed = [...this.committed]
    for (let at = committed.length; at < last; at++) {
      committed.push(at < first - 1 ? 0 : (log[at - baseIndex]?.term ?? 0))
      this.#committers[at] = id
    }
    if (committed.length > this.committed.length) this.committed = committed
    for (let at = Math.max(first - 1, baseIndex); at < last; at++) {
      const held = committed[at] as number
      const term = log[at - baseIndex]?.term
      if (held === 0 || term === undefined || held === term) continue
      const other = `${this.#committers[at]} committed a different one there, from term ${held}`
      return { check: 'state-machine-safety', problem: `${id} commits entry ${at + 1} from term ${term}, but ${other}` }
    }
    return null
  }
}
