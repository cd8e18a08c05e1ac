// What a program printed, drawn as a terminal: an SVG in which each line appears when it was printed. Its text stays text. Where
// nothing may move, or nothing can, all lines are there from the beginning.

/** Of the letters of the fonts below: 0.6 of their size. */
const [LETTER, LINE, PADDING, TOP] = [8.4, 21, 20, 46]
const TIME_WIDTH = 72
/** In front of the first line, for eyes that have to get there. */
const START_S = 0.6

const STYLE = `
text{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,'Liberation Mono','DejaVu Sans Mono',monospace;fill:#e6edf3;white-space:pre}
.dim{fill:#8b949e}.bad{fill:#ff7b72}.good{fill:#7ee787}
@media (prefers-reduced-motion:no-preference){.line{animation:appear .15s both}@keyframes appear{from{opacity:0}}}
`.trim()

/**
 * @param command - what was typed
 * @param lines - `{ text, atMs }` of each, `atMs` since the program began; `tone` may be `good` or `bad`
 * @param title - for those who can't see it
 */
export function pictureOf({ command, lines, title }) {
  const longest = Math.max(command.length + 2, ...lines.map(({ text }) => text.length))
  const width = Math.ceil(2 * PADDING + TIME_WIDTH + longest * LETTER)
  const height = TOP + (lines.length + 1) * LINE + PADDING / 2
  const left = PADDING + TIME_WIDTH
  const rows = lines.map(({ text, atMs, tone }, at) => {
    const y = TOP + (at + 1) * LINE
    const delay = `animation-delay:${(START_S + atMs / 1000).toFixed(2)}s`
    // Lines of one moment belong together, as those of a table do.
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
