// A bar chart of one number over the last two minutes.
import { html, type Markup } from './markup.js'
import { SECONDS } from '../series.js'

/** Number of seconds that one bar of the chart covers. */
const WIDTH = 2
const HEIGHT = 32

/** @param values - one for each second, oldest first. @param name - for screen readers */
export function curve(values: readonly (number | null)[], name: string): Markup {
  const bars = Array.from({ length: Math.ceil(values.length / WIDTH) }, (_, at) => {
    const known = values.slice(at * WIDTH, (at + 1) * WIDTH).filter((value) => value !== null)
    return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length
  })
  const highest = Math.max(0, ...bars.map((bar) => bar ?? 0))
  const path = bars.flatMap((bar, at) => {
    if (bar === null || bar === 0) return []
    // Give each bar a height of at least 1, so that even the smallest value is visible.
    const height = Math.max(1, Math.round((bar / highest) * HEIGHT * 10) / 10)
    return `M${at * WIDTH} ${HEIGHT}v-${height}h1.5V${HEIGHT}z`
  })
  return html`<svg class="curve" viewBox="0 0 ${SECONDS} ${HEIGHT}" preserveAspectRatio="none" role="img" aria-label="${name}"><path d="${path.join('')}"/></svg>`
}
