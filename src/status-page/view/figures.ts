// The numbers that people look for first.
import type { Overview } from '../overview.js'
import type { Recorder } from '../recorder.js'
import { curve } from './curve.js'
import { html, type Markup } from './markup.js'
import { count, counted, duration } from './words.js'

/** Of which the rate is the mean. */
const RECENT_SECONDS = 5

/** @param now - of the clock of the recorder, ms */
export function figures({ self, leader }: Overview, recorder: Recorder, now: number): Markup {
  const entries = recorder.entries.last(now)
  const rate = entries.slice(-RECENT_SECONDS).reduce<number>((sum, each) => sum + (each ?? 0), 0) / RECENT_SECONDS
  const commitMs = leader?.commitMs ?? null
  const losses = leader?.lossesBorne ?? null
  const latencies = recorder.commitMs.last(now)
  const slowest = Math.max(commitMs ?? 0, ...latencies.map((each) => each ?? 0))
  const most = Math.max(0, ...entries.map((each) => each ?? 0))
  return html`<dl class="figures">
<div><dt>Entries per second</dt><dd><b>${rate > 0 && rate < 1 ? '< 1' : count(rate)}</b>
${curve(entries, `Entries in each of the last 120 seconds, ${count(most)} at most`)}<small>${count(most)} at most within 2 minutes, on ${self.id}</small></dd></div>
<div><dt>Commit latency</dt><dd><b>${commitMs === null ? '–' : duration(commitMs)}</b>
${curve(latencies, `Commit latency in the last 120 seconds, ${duration(slowest)} at most`)}<small>${latencyNote(leader !== null, slowest)}</small></dd></div>
<div><dt>Committed</dt><dd><b>${count(self.commitIndex)}</b><small>${counted(self.pendingProposals, 'proposal waits', 'proposals wait')} here</small></dd></div>
<div><dt>Voters that may fail</dt><dd><b>${losses ?? '–'}</b><small>${lossesNote(losses)}</small></dd></div>
</dl>`
}

function latencyNote(isLeaderKnown: boolean, slowestMs: number): string {
  if (!isLeaderKnown) return 'the leader knows'
  return slowestMs === 0 ? 'nothing was written lately' : `median; ${duration(slowestMs)} at most within 2 minutes`
}

function lossesNote(losses: number | null): string {
  if (losses === null) return 'the leader knows'
  return losses === 0 ? 'if one fails, writes have to wait' : 'before writes have to wait'
}
