// Renders a table as an SVG line chart. Both axes are logarithmic, and only positive values are drawn.
import type { Cell, Table } from './report.js'

const SIZE = { width: 820, height: 380 }
const PLOT = { left: 70, right: 500, top: 20, bottom: 330 }
const COLOURS = ['#2563eb', '#dc2626', '#059669', '#d97706', '#7c3aed', '#0891b2', '#be185d', '#4d7c0f', '#475569']
const LINE_HEIGHT = 18

interface Point {
  readonly x: number
  readonly y: number
}

/** Returns the SVG, or null if the table defines no chart or has too few data points. */
export function chartOf({ title, columns, rows, chart }: Table): string | null {
  if (chart === undefined) return null
  const column = (name: string) => columns.indexOf(name)
  const lines = new Map<string, Point[]>()
  for (const row of rows) {
    const x = row[column(chart.x)]
    const y = row[column(chart.y)]
    if (typeof x !== 'number' || typeof y !== 'number' || !(x > 0 && y > 0)) continue
    const name = chart.series.map((each) => seriesText(each, row[column(each)])).join(', ')
    lines.set(name, [...(lines.get(name) ?? []), { x, y }])
  }
  const points = [...lines.values()].flat()
  if (points.length < 2) return null
  const x = axis(
    points.map((point) => point.x),
    PLOT.left,
    PLOT.right,
  )
  const y = axis(
    points.map((point) => point.y),
    PLOT.bottom,
    PLOT.top,
  )
  const body = [
    ...ticks(x).map((value) => tickOfX(x.at(value), label(value))),
    ...ticks(y).map((value) => tickOfY(y.at(value), label(value))),
    text(PLOT.left + (PLOT.right - PLOT.left) / 2, SIZE.height - 12, chart.x, 'middle'),
    text(PLOT.left, PLOT.top - 6, chart.y, 'start'),
    ...[...lines].flatMap(([name, line], position) => series(name, line, { position, x, y })),
  ]
  const { width, height } = SIZE
  const head = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`
  return [
    head,
    `<title>${escaped(title)}</title>`,
    '<rect width="100%" height="100%" fill="white"/>',
    ...body,
    '</svg>',
    '',
  ].join('\n')
}

interface Axis {
  readonly lowest: number
  readonly highest: number
  readonly at: (value: number) => number
}

function axis(values: readonly number[], from: number, to: number): Axis {
  const lowest = Math.min(...values)
  const highest = Math.max(...values)
  const span = Math.log(highest / lowest) || 1
  return { lowest, highest, at: (value) => from + (Math.log(value / lowest) / span) * (to - from) }
}

/** Returns ticks at 1, 2 and 5 times each power of ten in range, or the axis endpoints if that gives too few. */
function ticks({ lowest, highest }: Axis): readonly number[] {
  const found: number[] = []
  for (let power = Math.floor(Math.log10(lowest)); power <= Math.log10(highest); power += 1) {
    for (const step of [1, 2, 5]) found.push(step * 10 ** power)
  }
  const seen = found.filter((value) => value >= lowest * 0.999 && value <= highest * 1.001)
  if (seen.length < 2) return [lowest, highest]
  return seen.length <= 8 ? seen : seen.filter((value) => String(value.toExponential()).startsWith('1'))
}

function series(
  name: string,
  points: readonly Point[],
  { position, x, y }: { readonly position: number; readonly x: Axis; readonly y: Axis },
): readonly string[] {
  const colour = COLOURS[position % COLOURS.length] ?? 'black'
  const places = points
    .toSorted((a, b) => a.x - b.x)
    .map((point) => [x.at(point.x).toFixed(1), y.at(point.y).toFixed(1)])
  const row = PLOT.top + position * LINE_HEIGHT
  const dash = position >= COLOURS.length ? ' stroke-dasharray="5 3"' : ''
  const line = `<polyline fill="none" stroke="${colour}" stroke-width="2"${dash} points="${places.map((place) => place.join(',')).join(' ')}"/>`
  const dots = places.map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3" fill="${colour}"/>`)
  if (name === '') return [line, ...dots]
  const sample = `<line x1="${PLOT.right + 16}" x2="${PLOT.right + 36}" y1="${row}" y2="${row}" stroke="${colour}" stroke-width="2"${dash}/>`
  return [line, ...dots, sample, text(PLOT.right + 42, row + 4, name, 'start')]
}

function tickOfX(at: number, what: string): string {
  return `<line x1="${at}" x2="${at}" y1="${PLOT.top}" y2="${PLOT.bottom}" stroke="#e5e7eb"/>${text(at, PLOT.bottom + 16, what, 'middle')}`
}

function tickOfY(at: number, what: string): string {
  return `<line x1="${PLOT.left}" x2="${PLOT.right}" y1="${at}" y2="${at}" stroke="#e5e7eb"/>${text(PLOT.left - 6, at + 4, what, 'end')}`
}

function text(x: number, y: number, what: string, anchor: 'start' | 'middle' | 'end'): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}" fill="#111827">${escaped(what)}</text>`
}

function label(value: number): string {
  if (value >= 1e6) return `${Number((value / 1e6).toPrecision(3))}M`
  return value >= 1e3 ? `${Number((value / 1e3).toPrecision(3))}k` : String(Number(value.toPrecision(3)))
}

/** Formats a legend label. Strings are used as they are; numbers get their column name appended. */
function seriesText(column: string, cell: Cell | undefined): string {
  return typeof cell === 'number' ? `${cell} ${column}` : String(cell)
}

function escaped(what: string): string {
  return what.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
