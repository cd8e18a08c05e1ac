// The icons of the page. They differ in shape, not only in colour, and each has a label next to it.
import { html, Markup } from './markup.js'

/** SVG shapes, drawn on a 16×16 grid. */
const SHAPES = {
  good: '<circle cx="8" cy="8" r="7.5"/><path class="hole" d="m4.6 8.2 2.4 2.4 4.6-5"/>',
  warn: '<path d="M8 .8 15.6 14.6H.4z"/><path class="hole" d="M8 5.6v4.2M8 12v.2"/>',
  bad: '<path d="M4.8.5h6.4l4.3 4.3v6.4l-4.3 4.3H4.8L.5 11.2V4.8z"/><path class="hole" d="m5.3 5.3 5.4 5.4m0-5.4-5.4 5.4"/>',
  advice: '<rect x=".8" y=".8" width="14.4" height="14.4" rx="3"/><path class="hole" d="M8 4.2v.2M8 7v5"/>',
  leader: '<path d="m8 .8 2.2 4.7 5.1.7-3.7 3.6.9 5.1L8 12.4l-4.5 2.5.9-5.1L.7 6.2l5.1-.7z"/>',
  follower: '<circle cx="8" cy="8" r="5.5"/>',
  learner: '<circle class="line" cx="8" cy="8" r="5"/>',
  behind: '<path d="M2.5 1h11v2.6L9.6 8l3.9 4.4V15h-11v-2.6L6.4 8 2.5 3.6z"/>',
  candidate: '<path d="M8 1.5 15 14H1z"/>',
  cutOff: '<path d="M7 2.6a5.5 5.5 0 0 0 0 10.8zM9 2.6v10.8a5.5 5.5 0 0 0 0-10.8z"/>',
  silent: '<path d="M3 2h3.6v12H3zM9.4 2H13v12H9.4z"/>',
  down: '<path class="line thick" d="m3 3 10 10M13 3 3 13"/>',
  away: '<path class="line" d="M3 8h10"/>',
  refused: '<circle class="line" cx="8" cy="8" r="6"/><path class="line" d="m4 4 8 8"/>',
  outside: '<path class="line" stroke-dasharray="2.5 2.2" d="M2.5 2.5h11v11h-11z"/>',
  unknown: '<path class="line" d="M5 5.6a3 3 0 1 1 4.3 2.7C8.4 8.8 8 9.3 8 10.2M8 13v.2"/>',
  election: '<path d="M8 1.5 15 14H1z"/>',
  members: '<circle cx="5" cy="5" r="3.2"/><path d="M0 14a5 5 0 0 1 10 0z"/><path class="line" d="M13 5v6m-3-3h6"/>',
  snapshot: '<path d="m8 1 7 7-7 7-7-7z"/>',
  trouble: '<path class="line thick" d="m3 3 10 10M13 3 3 13"/>',
  relief: '<path class="line thick" d="m2.5 8.5 3.8 3.8L13.5 4"/>',
} as const

export type Shape = keyof typeof SHAPES

/** The symbol definitions of all shapes, included once in the page. */
export const ALL_SHAPES: Markup = new Markup(
  `<svg class="shapes" aria-hidden="true">${Object.entries(SHAPES)
    .map(([name, drawing]) => `<symbol id="shape-${name}" viewBox="0 0 16 16">${drawing}</symbol>`)
    .join('')}</svg>`,
)

/** Renders an icon. It is hidden from screen readers, which read the label next to it. */
export function shape(name: Shape): Markup {
  return html`<svg class="shape ${name}" aria-hidden="true"><use href="#shape-${name}"/></svg>`
}
