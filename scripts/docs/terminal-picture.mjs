// Renders a program's output as an animated terminal in SVG, where each line appears at the time it was printed. The
// text remains real text. With reduced motion, or without animation support, all lines are visible from the start.

// Layout in px. LETTER is the character width of the monospace fonts below: 0.6 of the font size.
const LETTER = 8.4
const LINE = 21
const PADDING = 20
const TOP = 46
const TIME_WIDTH = 72
/** Delay before the first line, in seconds, to give the viewer time to focus. */
const START_S = 0.6

const STYLE = `
text{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,'Liberation Mono','DejaVu Sans Mono',monospace;fill:#e6edf3;white-space:pre}
.dim{fill:#8b949e}.bad{fill:#ff7b72}.good{fill:#7ee787}
@media (prefers-reduced-motion:no-preference){.line{animation:appear .15s both}@keyframes appear{from{opacity:0}}}
`.trim()

/**
 * @param command - the command line shown at the prompt
 * @param lines - `{ text, atMs }` for each line, with `atMs` relative to the program's start; `tone` may be `good` or
 * `bad`
 * @param title - alternative text for screen readers
 */
export function pictureOf({ command, lines, title }) {
  const longest = Math.max(command.length + 2, ...lines.map(({ text }) => text.length))
  const width = Math.ceil(2 * PADDING + TIME_WIDTH + longest * LETTER)
  const height = TOP + (lines.length + 1) * LINE + PADDING / 2
  const left = PADDING + TIME_WIDTH
  const rows = lines.map(({ text, atMs, tone }, at) => {
    const y = TOP + (at + 1) * LINE
    const delay = `animation-delay:${(START_S + atMs / 1000).toFixed(2)}s`
    // Show the time only when it changes, so that lines printed together, such as a table, stay grouped.
    const isLater = shownTime(atMs) !== shownTime(lines[at - 1]?.atMs)
    const time = isLater ? `<text class="dim" x="${PADDING}" y="${y}">${shownTime(atMs)}</text>` : ''
    const look = tone === undefined ? '' : ` class="${tone}"`
    return `<g class="line" style="${delay}">${time}<text${look} x="${left}" y="${y}">${escaped(text)}</text></g>`
  })
  const dots = ['#ff5f57', '#febc2e', '#28c840'].map(
    (color, at) => `<circle cx="${PADDING + 6 + at * 20}" cy="18" r="6" fill="${color}"/>`,
  )
  return `${[
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>${STYLE}</style>`,
    `<rect x=".5" y=".5" width="${width - 1}" height="${height - 1}" rx="10" fill="#0d1117" stroke="#484f58"/>`,
    dots.join(''),
    `<text x="${left}" y="${TOP}"><tspan class="dim">$ </tspan>${escaped(command)}</text>`,
    ...rows,
    '</svg>',
  ].join('\n')}\n`
}

function shownTime(ms) {
  return ms === undefined ? '' : `${(ms / 1000).toFixed(2)} s`
}

function escaped(text) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
