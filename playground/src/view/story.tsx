// The events, newest first. The latest one is also announced to screen readers.
import type { VNode } from 'preact'
import type { SafetyViolation, Moment, Narration } from '../story/moment.js'
import { ruleOf } from './checks.js'
import type { PageState } from './page-state.js'

const MAX_LINES = 60

export function Story({ desk }: { readonly desk: PageState }): VNode {
  const { player, isDetailed, isListed } = desk
  const lines: VNode[] = []
  let newest: string | null = null
  for (const moment of player.history()) {
    if (lines.length >= MAX_LINES) break
    if (moment.broken !== null) {
      lines.push(<ViolationLine broken={moment.broken} atMs={moment.atMs} key={`${moment.line} !`} />)
    }
    const told = moment.told.filter(isListed)
    for (let at = told.length - 1; at >= 0; at--) {
      lines.push(<Line told={told[at] as Narration} moment={moment} key={`${moment.line} ${at}`} />)
    }
    newest ??=
      moment.broken === null
        ? (told.findLast(({ isMinor }) => !isMinor)?.text ?? null)
        : `A rule is broken: ${moment.broken.problem}`
  }
  return (
    <section class="story">
      <div class="title">
        <h2>What happened</h2>
        <label>
          <input
            type="checkbox"
            checked={isDetailed}
            onChange={(event) => desk.setDetailed(event.currentTarget.checked)}
          />
          Details
        </label>
      </div>
      <p class="unseen" role="status">
        {newest}
      </p>
      {lines.length === 0 ? (
        <p class="note empty">Nothing yet. Elections, commits and failures will be listed here as the cluster runs.</p>
      ) : (
        <ol>{lines}</ol>
      )}
    </section>
  )
}

function Line({ told, moment }: { readonly told: Narration; readonly moment: Moment }): VNode {
  return (
    <li class={`${told.tone}${told.isMinor ? ' minor' : ''}`}>
      <time>{Math.round(moment.atMs)} ms</time>
      <span>{told.text}</span>
    </li>
  )
}

export function ViolationLine({ broken, atMs }: { readonly broken: SafetyViolation; readonly atMs: number }): VNode {
  const rule = ruleOf(broken.check)
  return (
    <li class="breach">
      <time>{Math.round(atMs)} ms</time>
      <span>
        <b>A rule is broken:</b> {broken.problem}.{rule === null ? null : <small>The rule: {rule}.</small>}
      </span>
    </li>
  )
}
