// Mounts the page and runs its animation loop.
import { render } from 'preact'
import { App } from './app.js'
import { Desk } from './desk.js'

/** Cap on the time per frame, in seconds, so that the run doesn't jump after the browser has paused the tab. */
const LONGEST_FRAME_S = 0.1

const root = document.getElementById('page') as HTMLElement
let frame: number | null = null
let lastAt = 0

const desk = new Desk(show, matchMedia('(prefers-reduced-motion: reduce)').matches)

function show(): void {
  if (frame === null) frame = requestAnimationFrame(draw)
}

function draw(at: number): void {
  frame = null
  const { player } = desk
  if (player.isMoving) player.pass(lastAt === 0 ? 0 : Math.min(LONGEST_FRAME_S, (at - lastAt) / 1_000))
  lastAt = player.isMoving ? at : 0
  render(<App desk={desk} />, root)
}

addEventListener('hashchange', () => desk.follow(location.hash))
desk.follow(location.hash)
