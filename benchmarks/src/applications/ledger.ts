// The ledger of the `queue-kills` benchmark, a file with one line for each event of a job, and the figures computed
// from those lines.
import { machineMs, median } from '../measure/samples.js'

export type JobEvent = 'added' | 'rejected' | 'began' | 'ended'

/**
 * The period from one kill until the benchmark prepares the next kill. `downMs` is how long the killed process was
 * down; null if it was not restarted.
 */
export interface Outage {
  readonly fromMs: number
  readonly toMs: number
  readonly downMs: number | null
}

export const ledgerLine = (event: JobEvent, job: string): string => `${event} ${job} ${Math.round(machineMs())}\n`

export function ledgerFigures(ledger: string, outages: readonly Outage[]): Readonly<Record<string, string | number>> {
  const lines = ledger.split('\n').map((line) => line.split(' '))
  const timesOf = (wanted: JobEvent): ReadonlyMap<string, readonly number[]> => {
    const times = new Map<string, readonly number[]>()
    for (const [event, job = '', atMs] of lines) {
      if (event === wanted) times.set(job, [...(times.get(job) ?? []), Number(atMs)])
    }
    return times
  }
  const added = timesOf('added')
  const ended = timesOf('ended')
  const runs = [...timesOf('began').values()]
  const beginnings = runs.flat().sort((one, other) => one - other)
  const pausesMs = outages.map(({ fromMs, toMs }) => {
    const marks = [fromMs, ...beginnings.filter((atMs) => atMs > fromMs && atMs < toMs), toMs]
    return Math.max(...marks.map((atMs, at) => atMs - (marks[at - 1] ?? atMs)))
  })
  const repeatsMs = runs.flatMap(([first = 0, second]) => (second === undefined ? [] : second - first))
  return {
    'kills; jobs added': `${outages.length}; ${added.size.toLocaleString('en')}`,
    'restart time, s: median (max)': secondsText(outages.flatMap(({ downMs }) => downMs ?? [])),
    'rejected adds': timesOf('rejected').size,
    'jobs lost': [...added.keys()].filter((job) => !ended.has(job)).length,
    'jobs run twice': repeatsMs.length,
    'time until their second run, s: median (max)': secondsText(repeatsMs),
    'pause in job starts, s: median (max)': secondsText(pausesMs),
  }
}

function secondsText(timesMs: readonly number[]): string {
  const seconds = (ms: number) => Number((ms / 1_000).toPrecision(3))
  return timesMs.length === 0 ? '' : `${seconds(median(timesMs))} (${seconds(Math.max(...timesMs))})`
}
