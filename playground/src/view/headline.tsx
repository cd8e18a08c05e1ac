// The summary above the ring: who leads and why, or which rule is broken, and how much is committed.
import type { VNode } from 'preact'
import type { SafetyViolation, Moment, NodeView } from '../story/moment.js'
import { list } from '../story/step-context.js'
import { uncommittedEntries } from '../story/uncommitted.js'

export function Headline({
  moment,
  broken,
}: {
  readonly moment: Moment
  readonly broken: SafetyViolation | null
}): VNode {
  const nodes = [...moment.nodes.values()]
  const { title, why } =
    broken === null ? leadershipSummary(nodes) : { title: 'A rule is broken', why: `${broken.problem}.` }
  return (
    <div class={broken === null ? 'headline' : 'headline broken'}>
      <div>
        <h2>{title}</h2>
        <p>{why}</p>
      </div>
      <p class="committed" title="The leader commits an entry once a majority has it on disk.">
        {commitSummary(moment)}
      </p>
    </div>
  )
}

function commitSummary(moment: Moment): string {
  const committedCount = moment.committed.length
  const uncommittedCount = uncommittedEntries(moment).length
  if (uncommittedCount > 0) return `${committedCount} committed, ${uncommittedCount} uncommitted`
  return committedCount === 0 ? 'Nothing committed' : `${committedCount} committed`
}

function leadershipSummary(nodes: readonly NodeView[]): { readonly title: string; readonly why: string } {
  const leaders = nodes.filter(({ state }) => state?.role === 'leader')
  const termOf = ({ state }: NodeView): number => state?.currentTerm ?? 0
  const leader = leaders.toSorted((one, other) => termOf(other) - termOf(one))[0]
  if (leader?.state !== null && leader !== undefined) {
    const { grants, voters } = leader.state
    const older = leaders.filter((other) => other !== leader).map(({ id }) => id)
    const also = older.length === 0 ? '' : ` The news hasn’t reached ${list(older)} yet.`
    // Members may have been added since the election.
    const share =
      grants.length * 2 > voters.length ? `${grants.length} of ${voters.length}, a majority` : 'a majority at the time'
    const why = `${list(grants)} voted for it: ${share}.${also}`
    return { title: `${leader.id} leads term ${leader.state.currentTerm}`, why }
  }
  const candidates = nodes.filter(({ state }) => state?.role === 'candidate')
  if (candidates.length > 0) {
    const needed = Math.floor((candidates[0]?.state?.voters.length ?? 0) / 2) + 1
    const counts = candidates.map(
      ({ id, state }) => `${id} has ${state?.grants.length} of the ${needed} votes it needs`,
    )
    const verb = candidates.length === 1 ? 'asks' : 'ask'
    return { title: `${list(candidates.map(({ id }) => id))} ${verb} for votes`, why: `${counts.join(', ')}.` }
  }
  const up = nodes.filter(({ isUp }) => isUp).length
  if (up * 2 <= nodes.length) {
    return {
      title: 'No leader',
      why: `Nodes running: ${up} of ${nodes.length}. Without a majority, nobody can be elected.`,
    }
  }
  return { title: 'No leader', why: 'The first node whose election timeout runs out will ask for votes.' }
}
