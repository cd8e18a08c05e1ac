// The playback controls: run, pause, step, back and speed.
import type { VNode } from 'preact'
import type { PageState } from './page-state.js'

const SPEEDS: readonly (readonly [number, string])[] = [
  [15, 'very slow'],
  [50, 'slow'],
  [150, 'medium'],
  [500, 'fast'],
  [2_000, 'very fast'],
]

export function Transport({ desk }: { readonly desk: PageState }): VNode {
  const { player, opened, isListed: isWorthIt } = desk
  const { isPlaying, speed, atMs } = player
  const isListed = SPEEDS.some(([each]) => each === speed)
  return (
    <div class="transport" role="group" aria-label="Time">
      <button type="button" onClick={() => desk.back()}>
        ◂ Back
      </button>
      <button type="button" class="main" onClick={() => player.play(!isPlaying)}>
        {isPlaying ? '❚❚ Pause' : '▶ Run'}
      </button>
      <button type="button" onClick={() => player.step(isWorthIt)} aria-disabled={player.isAtEnd}>
        Step ▸
      </button>
      <label>
        Speed{' '}
        <select value={speed} onChange={(event) => (player.speed = Number(event.currentTarget.value))}>
          {isListed ? null : <option value={speed}>about a minute</option>}
          {SPEEDS.map(([each, name]) => (
            <option value={each} key={each}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <span class="clock">{clockText(atMs)}</span>
      {opened === null ? null : (
        <input
          type="range"
          aria-label="Position in the run"
          // Whole numbers, because the browser rounds the value, which could then fall short of the last moment.
          min={Math.floor(opened.run.moments[0]?.atMs ?? 0)}
          max={Math.ceil(opened.run.endsAt)}
          step="any"
          value={atMs}
          onInput={(event) => {
            player.play(false)
            player.jump(Math.min(opened.run.endsAt, Number(event.currentTarget.value)))
          }}
        />
      )}
    </div>
  )
}

const clockText = (atMs: number): string =>
  atMs < 10_000 ? `${Math.round(atMs)} ms` : `${(atMs / 1_000).toFixed(1)} s`
