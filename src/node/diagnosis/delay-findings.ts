// Findings for a node that its own process slows down: by a blocked event loop, a slow `apply` or slow queries.
import type { RaftStatus } from '../reporting/status.js'
import type { Evidence } from './evidence.js'
import { duration, type Finding, finding } from './finding.js'

/**
 * Duration from which a single delay is reported, in ms. It is that of a slow write. Alone it is only advice, because a
 * process that starts often blocks once, and rollouts wait for a cluster without warnings.
 */
const LONG_DELAY_MS = 500
/** Share of the time from which shorter delays are reported. */
const BUSY_RATIO = 0.5

interface Wording {
  readonly cause: keyof NonNullable<RaftStatus['delays']>
  readonly kind: Finding['kind']
  readonly what: (id: string) => string
  readonly fix: string
}

const WORDINGS: readonly Wording[] = [
  {
    cause: 'eventLoop',
    kind: 'blockedEventLoop',
    what: (id) => `The event loop of '${id}' was blocked`,
    fix: 'If its log shows a snapshot or a restore at that time, make those run in steps. Otherwise find the synchronous work with node --cpu-prof, and split it up or move it to a worker thread. If there is none, the process was paused or lacks CPU or memory.',
  },
  {
    cause: 'apply',
    kind: 'slowApply',
    what: (id) => `The state machine of '${id}' was busy in a slow apply`,
    fix: 'Commands are applied one at a time, so every write waits: make apply faster, do its heavy work before you propose, or write less.',
  },
  {
    cause: 'query',
    kind: 'slowQuery',
    what: (id) => `The state machine of '${id}' was busy with slow queries`,
    fix: 'No entry is applied while a query of read() runs: have it return less, such as one page, and do heavy work on its result afterwards.',
  },
]

export function delayFindings({ running }: Evidence): readonly Finding[] {
  return running.flatMap(({ id, delays }) =>
    WORDINGS.flatMap(({ cause, kind, what, fix }) => {
      const { longestMs = 0, busyRatio = 0 } = delays?.[cause] ?? {}
      // The status may come from another process, so it is checked before its figures are formatted.
      if (![longestMs, busyRatio].every(Number.isFinite)) return []
      if (longestMs < LONG_DELAY_MS && busyRatio < BUSY_RATIO) return []
      const figures = `up to ${duration(longestMs)} at a time, and ${Math.round(100 * busyRatio)}% of the worst 5 s`
      const severity = busyRatio < BUSY_RATIO ? 'advice' : 'warning'
      return finding(kind, severity, { cause: `${what(id)} within the last minute: ${figures}.`, fix, members: [id] })
    }),
  )
}
