// The top of the page: whether the cluster works, and what is wrong with it.
import { hasStoppedForDivergence } from '../../node/diagnosis/divergence-findings.js'
import { isEmpty } from '../../node/diagnosis/evidence.js'
import type { Overview } from '../overview.js'
import type { PageFinding } from '../write-refusals.js'
import { html, type Markup } from './markup.js'
import { shape } from './shapes.js'
import { counted } from './format.js'

type Tone = 'good' | 'warn' | 'bad'

const SIGNS = { error: 'bad', warning: 'warn', advice: 'advice' } as const
const NAMES = { error: 'Error', warning: 'Warning', advice: 'Advice' } as const

interface Verdict {
  readonly tone: Tone
  readonly title: string
}

export function verdictOf({ self, isWorking, isHaltedByDivergence, findings, leader }: Overview): Verdict {
  if (isHaltedByDivergence) return { tone: 'bad', title: 'States differ: writes are refused' }
  if (hasStoppedForDivergence(self)) return { tone: 'bad', title: 'States differ: this node has stopped' }
  if (self.comparison === 'contradicted') return { tone: 'bad', title: 'States differ: this node refuses writes' }
  // Such a node hears no leader, however well the cluster works.
  if (isEmpty(self)) return { tone: 'bad', title: 'This node is not in a cluster' }
  // A new member knows the members, and so its leader, only after it has installed its first snapshot.
  if (self.configuration.members.length === 0 && self.leaderContactMs !== null) {
    return { tone: 'warn', title: 'This node is joining the cluster' }
  }
  if (!isWorking) return { tone: 'bad', title: 'No leader: writes have to wait' }
  const wrong = findings.filter(({ severity }) => severity !== 'advice')
  // Say "healthy" only if the leader's status is available, because only the leader knows whether a member is down.
  if (wrong.length === 0) return { tone: 'good', title: `The cluster is ${leader === null ? 'working' : 'healthy'}` }
  const isBroken = wrong.some(({ severity }) => severity === 'error')
  return { tone: isBroken ? 'bad' : 'warn', title: 'The cluster is working, but needs attention' }
}

export function verdict(overview: Overview): Markup {
  const { tone, title } = verdictOf(overview)
  return html`<section class="verdict ${tone}" aria-labelledby="verdict">
${shape(tone)}<div><h2 id="verdict"><span role="status">${title}</span></h2>
<p>${summaryOf(overview)}</p>${known(overview)}</div>
${overview.findings.length === 0 ? null : html`<ul class="findings">${overview.findings.map(finding)}</ul>`}</section>`
}

function summaryOf({ leaderId, term, members }: Overview): string {
  if (leaderId === null) return `The latest term is ${term}.`
  const all = members.filter(({ standing }) => standing.kind !== 'outside' && standing.kind !== 'away')
  const heard = all.filter(({ standing }) => standing.isHeard).length
  const leads = `'${leaderId}' leads in term ${term}`
  const isKnown = all.every(({ standing }) => standing.kind !== 'unknown')
  if (!isKnown) return `${leads}.`
  const gone = members.filter(({ standing }) => standing.kind === 'away').length
  const away =
    gone === 0
      ? ''
      : ` ${counted(gone, 'other has no vote and is', 'others have no vote and are')} away: the cluster removes those that don't return.`
  return heard === all.length
    ? `${leads}, and ${all.length === 1 ? 'is the only member' : `all ${all.length} members take part`}.${away}`
    : `${leads}, and ${heard} of ${all.length} members take part.${away}`
}

/** A note for pages that show only this node's view. */
function known({ self, isAlone, problem }: Overview): Markup | null {
  if (problem !== null) return html`<p class="note">The other members could not be asked: ${problem}</p>`
  if (!isAlone) return null
  const more = self.role === 'leader' ? '' : ' Only the leader knows the state of every member.'
  return html`<p class="note">This is only what '${self.id}' knows: the other members were not asked.${more}</p>`
}

function finding({ severity, cause, fix }: PageFinding): Markup {
  return html`<li>${shape(SIGNS[severity])}<div><p><strong>${NAMES[severity]}:</strong> ${cause}</p><p class="fix">${fix}</p></div></li>`
}
