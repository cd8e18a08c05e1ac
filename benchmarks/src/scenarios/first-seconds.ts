// Cold-start performance of a cluster under its first load, while V8 is still compiling the code.
import { type Cell, cellText, type Table } from '../report/report.js'

/** Seconds since the load began. */
type Span = readonly [from: number, to: number]

/** The load is measured in intervals that end at these times. Every span below begins and ends at one of them. */
const MARKS = [3, 5, 10, 20, 25, 30]
/** scripts/readme-figures.mjs reads the rows '0 to 5' and '20 to 25'. */
const STEPS = [5, 10, 20, 25, 30]
const TOTALS = [3, 10, 30]
/** The speed "after 3 s" is measured over the interval that starts at this time. */
const EARLY_SECOND = 3

export interface Part {
  readonly span: Span
  readonly operations: number
  /** Actual duration, slightly longer than the span because the last calls are awaited. */
  readonly seconds: number
  /** CPU time, summed over all nodes. */
  readonly cpuUs: number
}

/** One cluster's cold-start results, and its warm results under the same load (NaN if not measured). */
export interface FirstLoad {
  readonly store: string
  readonly parts: readonly Part[]
  readonly warm: { readonly perSecond: number; readonly cpuUs: number }
}

/** Splits a load of `seconds` into spans at the marks. */
export function spansOf(seconds: number, marks: readonly number[] = MARKS): readonly Span[] {
  const ends = seconds > 0 ? [...marks.filter((mark) => mark < seconds), seconds] : []
  return ends.map((to, at) => [ends[at - 1] ?? 0, to])
}

export function firstLoadTables(loads: readonly FirstLoad[]): readonly Table[] {
  const steps = loads.flatMap(({ store, parts }) =>
    spansOf(lengthOf(parts), STEPS).map((span): Cell[] => {
      const { operations, seconds, cpuUs } = sumOf(parts, span)
      return [store, span.join(' to '), cpuUs / operations, operations / seconds]
    }),
  )
  const totals = loads.flatMap(({ store, parts, warm }) =>
    TOTALS.filter((first) => first <= lengthOf(parts)).map((first): Cell[] => {
      const { operations, seconds, cpuUs } = sumOf(parts, [0, first])
      return [store, first, operations, cpuUs / 1e6, cpuUs / operations, operations / seconds / warm.perSecond]
    }),
  )
  return [
    {
      title: 'Cold start, by interval',
      columns: ['store', 'seconds since start', 'CPU µs per proposal, all nodes', 'proposals/s'],
      rows: steps,
      shownIn: 'summary',
    },
    {
      title: 'Cold start, cumulative',
      columns: [
        'store',
        'first seconds',
        'proposals',
        'CPU s',
        'CPU µs per proposal, all nodes',
        'throughput ÷ warm throughput',
      ],
      rows: totals,
    },
  ]
}

/**
 * Returns the ratio of throughput after 3 s to warm throughput, with a description of the CPU cost then. NaN if the
 * load was too short.
 */
export function earlySpeed(load: FirstLoad | undefined): { readonly ratio: number; readonly why: string } {
  const part = load?.parts.find(({ span: [from] }) => from === EARLY_SECOND)
  if (load === undefined || part === undefined) return { ratio: Number.NaN, why: 'it was not measured' }
  const [early, warm] = [part.cpuUs / part.operations, load.warm.cpuUs].map(cellText)
  return {
    ratio: part.operations / part.seconds / load.warm.perSecond,
    why: `from ${part.span.join(' to ')} s a proposal takes ${early} µs of processor time, and ${warm} µs when warm`,
  }
}

const lengthOf = (parts: readonly Part[]): number => parts.at(-1)?.span[1] ?? 0

function sumOf(parts: readonly Part[], [from, to]: Span): Omit<Part, 'span'> {
  const within = parts.filter(({ span }) => span[0] >= from && span[1] <= to)
  const sum = (field: 'operations' | 'seconds' | 'cpuUs') => within.reduce((total, part) => total + part[field], 0)
  return { operations: sum('operations'), seconds: sum('seconds'), cpuUs: sum('cpuUs') }
}
