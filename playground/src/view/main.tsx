// Mounts the page and runs its animation loop.
import { render } from 'preact'
import { App, ONE_COLUMN } from './app.js'
import { PageState } from './page-state.js'

/** Cap on the time per frame, in seconds, so that the run doesn't jump after the browser has paused the tab. */
const MAX_FRAME_S = 0.1

const root = document.getElementById('page') as HTMLElement
let frame: number | null = null
let lastAt = 0

const desk = new PageState(show, matchMedia('(prefers-reduced-motion: reduce)').matches)

function show(): void {
  if (frame === null) frame = requestAnimationFrame(draw)
}

function draw(at: number): void {
  frame = null
  const { player } = desk
  if (player.isMoving) player.advance(lastAt === 0 ? 0 : Math.min(MAX_FRAME_S, (at - lastAt) / 1_000))
  lastAt = player.isMoving ? at : 0
  render(<App desk={desk} />, root)
}

ONE_COLUMN.addEventListener('change', show)
addEventListener('hashchange', () => desk.navigate(location.hash))
desk.navigate(location.hash)
