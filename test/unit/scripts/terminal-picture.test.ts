// The animated terminal picture must show all its lines as text to viewers who have animations turned off.
import { expect, it } from 'vitest'

interface Printed {
  readonly command: string
  readonly title: string
  readonly lines: readonly { readonly text: string; readonly atMs: number }[]
}
const { pictureOf } = (await import(new URL('../../../scripts/docs/terminal-picture.mjs', import.meta.url).href)) as {
  pictureOf(printed: Printed): string
}

it('the generated SVG animation of terminal output escapes its text, and shows all lines at once to viewers who prefer reduced motion', () => {
  const lines = ['<script>1 & 2</script>', 'later'].map((text, at) => ({ text, atMs: at * 1_500 }))
  const picture = pictureOf({ command: 'echo "<b>"', title: 'a & b', lines })
  expect(picture).toContain('>&lt;script&gt;1 &amp; 2&lt;/script&gt;</text>')
  expect(picture).toContain('echo "&lt;b&gt;"</text>')
  expect([...picture.matchAll(/animation-delay:([\d.]+)s/g)].map(([, delay]) => delay)).toEqual(['0.60', '2.10'])
  const still = picture.replace(/@media \(prefers-reduced-motion:no-preference\)\{.*\}/, '')
  expect(still).not.toMatch(/opacity|animation:/)
})
