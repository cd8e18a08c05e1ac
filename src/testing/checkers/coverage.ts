// Coverage counters for a run. Each bucket is either a named coverage point or a kind of step (role, event, message,
// outcome and progress state). Runs that never hit a bucket prove nothing about that case.
import { type CoreEvent, type CoreView, type Message, type Output, termAt } from '../../core/index.js'
import type { Role, Term } from '../../core/types.js'

/** Counters by name; a name is a dot-separated list of words. */
export class Coverage {
  readonly #counters = new Map<string, { count: number }>()

  count(bucket: string): void {
    this.#counters.getOrInsert(bucket, { count: 0 }).count += 1
  }

  /** Returns all buckets that were hit, sorted by name. */
  toRecord(): Readonly<Record<string, number>> {
    const counts = [...this.#counters].map(([name, { count }]) => [name, count] as const)
    return Object.fromEntries(counts.sort(([one], [other]) => (one < other ? -1 : 1)))
  }
}

/** Fields of the core's state saved before each step, to detect what the step changed. */
interface Before {
  readonly role: Role
  readonly currentTerm: Term
  readonly commitIndex: number
  readonly lastIndex: number
  readonly epoch: number
  readonly now: number
  readonly configurationIndex: number
  readonly isJoint: boolean
}

/** Updates the coverage counters for each event that one node's core processes. */
export class StepCoverage {
  readonly #coverage: Coverage
  #electionTimeoutMs: number
  #before: Before | null = null
  /**
   * Until when the node may not vote because of leases it granted before its restart, in ms on the clock used in
   * events.
   */
  #promisedUntil = 0
  /** Base index of the log after the last snapshot install; -1 if there has been none. */
  #installedIndex = -1

  constructor(coverage: Coverage, electionTimeoutMs: number) {
    this.#coverage = coverage
    this.#electionTimeoutMs = electionTimeoutMs
  }

  /** Called after each step, and once with a null event when the core is created. */
  observe(state: CoreView, event: CoreEvent | null, output: Output | null): void {
    const before = this.#before
    if (before === null || event === null) {
      this.#coverage.count(state.log.lastIndex > 0 ? 'restore.withLog' : 'restore.empty')
      if (state.commitIndex > state.lastApplied) this.#coverage.count('restore.withCommitNote')
      if (state.founding !== null) this.#coverage.count('restore.whileFounding')
      this.#promisedUntil = state.promisedUntil
    } else {
      this.#coverage.count(stepBucket(before.role, state, event))
      this.#countChanges(before, state)
      this.#countPoints(before, state, event)
      this.#countConfigurations(before, state)
      this.#countRestoredState(before, state, event)
      if (output !== null) this.#countOutput(output, state)
    }
    const { role, currentTerm, commitIndex, log, epoch, now } = state
    const held = { configurationIndex: configurationIndexOf(state), isJoint: state.quorum.outgoing.length > 0 }
    this.#before = { role, currentTerm, commitIndex, lastIndex: log.lastIndex, epoch, now, ...held }
  }

  #countChanges(before: Before, state: CoreView): void {
    const { role, currentTerm, commitIndex, log } = state
    if (role !== before.role) this.#coverage.count(`become.${before.role}.${role}`)
    if (before.role === 'leader' && role !== 'leader' && currentTerm === before.currentTerm) {
      this.#coverage.count('point.checkQuorum.stepsDown')
    }
    if (role === 'leader' && before.role !== 'leader') {
      this.#coverage.count(commitIndex < before.lastIndex ? 'point.elected.withUncommitted' : 'point.elected.clean')
    }
    if (state.epoch !== before.epoch) this.#coverage.count(`point.truncated.${role}`)
    if (role !== 'leader' || commitIndex === before.commitIndex) return
    const isOld = termAt(log, before.commitIndex + 1) !== currentTerm
    this.#coverage.count(isOld ? 'point.commit.carriesEarlierTerms' : 'point.commit.ownTerm')
    if (commitIndex > state.persistedIndex) this.#coverage.count('point.commit.beforeOwnDisk')
  }

  #countPoints(before: Before, state: CoreView, event: CoreEvent): void {
    if (event.now - before.now > this.#electionTimeoutMs) this.#coverage.count(`point.stalled.${before.role}`)
    if (event.type === 'reconfigure') this.#electionTimeoutMs = event.electionTimeoutMs
    if (event.type === 'persisted' && event.index > 0 && event.epoch !== state.epoch) {
      this.#coverage.count('point.persisted.ofOverwritten')
    }
    if (event.type === 'receive' && event.message.term < before.currentTerm) {
      this.#coverage.count(`point.earlierTerm.${event.message.type}`)
    }
    if (event.type === 'receive' && event.message.term > before.currentTerm) {
      this.#coverage.count(`point.laterTerm.${before.role}.${event.message.type}`)
    }
  }

  /** Counts coverage for situations in which a node must rely on state restored after a restart or from a snapshot. */
  #countRestoredState(before: Before, state: CoreView, event: CoreEvent): void {
    if (event.type === 'snapshotInstalled') this.#installedIndex = state.log.baseIndex
    if (state.role === 'leader' && before.role !== 'leader' && before.lastIndex === this.#installedIndex) {
      this.#coverage.count('point.leadsBehindInstalled')
    }
    if (event.type !== 'receive' || state.now >= state.promisedUntil) return
    const { message } = event
    const isAsked = message.type === 'preVote' || message.type === 'requestVote'
    if (isAsked && state.promisedUntil === this.#promisedUntil) this.#coverage.count('point.boundByEarlierLife')
    if (message.type === 'requestVote' && message.leadershipTransfer && state.votedFor === event.from) {
      this.#coverage.count('point.votesInSpiteOfPromise')
    }
  }

  /**
   * Counts entering a joint configuration, leaving it (under the same or a later leader), and configuration rollbacks
   * (§6).
   */
  #countConfigurations(before: Before, state: CoreView): void {
    const index = configurationIndexOf(state)
    if (index < before.configurationIndex) this.#coverage.count('point.truncated.configuration')
    const isJoint = state.quorum.outgoing.length > 0
    if (isJoint && !before.isJoint) this.#coverage.count(`point.joint.${state.role}`)
    if (!before.isJoint || isJoint || state.role !== 'leader' || index < before.configurationIndex) return
    const isOfAnother = termAt(state.log, before.configurationIndex) !== state.currentTerm
    this.#coverage.count(isOfAnother ? 'point.joint.leftByAnother' : 'point.joint.left')
  }

  /**
   * Counts only the last item of each list in the Output, because earlier steps of the same batch share this Output and
   * were already counted.
   */
  #countOutput({ reads, results, repairs, messagesAfterPersist }: Output, state: CoreView): void {
    const read = reads.at(-1)
    if (read !== undefined) this.#coverage.count(`read.${read.type}`)
    if (read?.type === 'ready' && read.isByOwnLease === true) {
      const isChanging = configurationIndexOf(state) > state.commitIndex
      this.#coverage.count(isChanging ? 'point.readByLease.changing' : 'point.readByLease')
    }
    const result = results.at(-1)
    if (result?.type === 'refused') this.#coverage.count(`result.refused.${result.refusal}`)
    else if (result !== undefined) this.#coverage.count(`result.${result.type}`)
    const repair = repairs?.at(-1)
    if (repair !== undefined) this.#coverage.count(repair.isRepaired ? 'oldDisk.repaired' : 'oldDisk.noticed')
    const answer = messagesAfterPersist.at(-1)?.message
    if (answer !== undefined && answer.type !== 'appendRange') this.#coverage.count(`afterPersist.${answer.type}`)
  }
}

function configurationIndexOf({ log }: CoreView): number {
  return log.configurations.at(-1)?.index ?? -1
}

/** Returns the bucket for a message: its type, plus any detail that coverage distinguishes. */
export function messageBucket(message: Message): string {
  switch (message.type) {
    case 'preVoteResponse':
    case 'requestVoteResponse':
      return `${message.type}.${message.voteGranted ? 'granted' : 'refused'}`
    case 'appendEntries':
      return message.entries.length > 0 ? 'appendEntries.entries' : 'appendEntries.empty'
    case 'appendEntriesResponse':
      return `${message.type}.${message.outcome}`
    case 'heartbeatResponse':
      return message.index < 0 ? 'heartbeatResponse.unknownPrev' : 'heartbeatResponse.success'
    case 'proposeResponse':
      return `${message.type}.${message.refusal ?? 'accepted'}`
    case 'membershipResponse':
      return `${message.type}.${message.outcome}`
    case 'readIndexResponse':
      return message.readIndex < 0 ? 'readIndexResponse.notLeader' : 'readIndexResponse.confirmed'
    default:
      return message.type
  }
}

function stepBucket(role: Role, state: CoreView, event: CoreEvent): string {
  if (event.type === 'peerStatus') return `step.${role}.peerStatus.${event.status}`
  if (event.type !== 'receive') return `step.${role}.${event.type}`
  const progress = state.progress.get(event.from)
  const suffix = progress === undefined || role !== 'leader' ? '' : `.${progress.state}`
  return `step.${role}.${messageBucket(event.message)}${suffix}`
}
