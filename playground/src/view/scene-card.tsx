// The scene picker, and the card that says what to look for and what to try.
import type { VNode } from 'preact'
import type { LiveSettings } from '../play/live-run.js'
import { SCENES } from '../scenes/index.js'
import { textOf } from '../scenes/scene.js'
import { FEWEST_NODES, MOST_NODES } from './fragment.js'
import type { PageState } from './page-state.js'
import { revealCluster } from './reveal.js'

export function ScenePicker({ desk }: { readonly desk: PageState }): VNode {
  const { opened, live } = desk
  const { settings } = live
  const { scene, nodes } = settings
  const pick = (name: string): void => {
    const picked = SCENES.find((each) => each.name === name)
    if (picked === undefined) return
    const isRuleBroken = picked.rule?.isBroken ?? false
    desk.begin({ scene: picked, nodes: picked.nodes, seed: 1, isRuleBroken })
  }
  const counts = Array.from({ length: MOST_NODES - FEWEST_NODES + 1 }, (_, at) => FEWEST_NODES + at)
  return (
    <div class="picker">
      <label>
        Scene{' '}
        <select value={opened === null ? scene.name : ''} onChange={(event) => pick(event.currentTarget.value)}>
          {opened === null ? null : <option value="">A recorded run</option>}
          {SCENES.map(({ name, title }) => (
            <option value={name} key={name}>
              {title}
            </option>
          ))}
        </select>
      </label>
      {opened !== null || scene.isFixed === true ? null : (
        <label>
          Nodes{' '}
          <select
            value={nodes}
            onChange={(event) => desk.begin({ ...settings, nodes: Number(event.currentTarget.value) })}
          >
            {counts.map((count) => (
              <option key={count}>{count}</option>
            ))}
          </select>
        </label>
      )}
    </div>
  )
}

/** Shows the scene's explanation above the cluster in a narrow window, where the card is below the first screen. */
export function SceneIntro({ desk }: { readonly desk: PageState }): VNode {
  const { scene, isRuleBroken } = desk.live.settings
  return <p class="intro">{textOf(scene, isRuleBroken).about}</p>
}

export function SceneCard({ desk }: { readonly desk: PageState }): VNode {
  const { settings } = desk.live
  const { scene, isRuleBroken, seed } = settings
  const { about, tries } = textOf(scene, isRuleBroken)
  const restart = (changes: Partial<LiveSettings>): void => {
    desk.begin({ ...settings, ...changes })
    revealCluster()
  }
  return (
    <section class="about">
      <h2>{scene.title}</h2>
      <p class="explanation">{about}</p>
      {scene.rule === undefined ? null : (
        <label class={isRuleBroken ? 'rule broken' : 'rule'}>
          <input
            type="checkbox"
            checked={!isRuleBroken}
            onChange={(event) => restart({ isRuleBroken: !event.currentTarget.checked })}
          />
          <span>
            <b>Rule {isRuleBroken ? 'off' : 'on'}:</b> <span>{scene.rule.text}</span>
          </span>
        </label>
      )}
      <ul>
        {tries.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
      <div class="again">
        <button type="button" onClick={() => restart({})}>
          Start again
        </button>
        <button type="button" onClick={() => restart({ seed: seed + 1 })}>
          Try another seed
        </button>
      </div>
    </section>
  )
}
