import { describe, expect, it } from 'vitest'
import { fragmentOf, parseFragment } from '../../../playground/src/view/fragment.js'
import { SCENES } from '../../../playground/src/scenes/index.js'

const settingsIn = (hash: string) => {
  const wish = parseFragment(hash)
  if (wish.type !== 'scene') throw new Error('a run')
  return { ...wish.settings, scene: wish.settings.scene.name, unknown: wish.unknown }
}

describe('playground URLs', () => {
  it.each(SCENES.map(({ name }) => name))(
    'the playground URL #scene=%s selects that scenario, and its default settings add nothing to the URL',
    (name) => {
      const wish = parseFragment(`#scene=${name}`)
      expect(wish).toMatchObject({ type: 'scene', settings: { scene: { name } }, unknown: null })
      if (wish.type === 'scene') expect(fragmentOf(wish.settings)).toBe(`#scene=${name}`)
    },
  )

  it("the playground URL sets the seed, the node count and whether the scenario's Raft safety rule is disabled", () => {
    expect(settingsIn('#scene=election&seed=7&nodes=3')).toMatchObject({ scene: 'election', seed: 7, nodes: 3 })
    expect(settingsIn('#scene=figure-8')).toMatchObject({ isRuleBroken: false })
    expect(settingsIn('#scene=figure-8&rule=broken')).toMatchObject({ isRuleBroken: true })
    expect(settingsIn('#scene=forgotten-vote&rule=kept')).toMatchObject({ isRuleBroken: false })
  })

  it('invalid values in the playground URL fall back to defaults', () => {
    const usual = { scene: 'election', seed: 1, nodes: 5, isRuleBroken: false }
    for (const hash of ['', '#', '#nodes=99&seed=-1', '#scene=election&nodes=2.5&rule=broken']) {
      expect(settingsIn(hash)).toMatchObject(usual)
    }
    expect(settingsIn('#scene=diverged-log&nodes=3')).toMatchObject({ nodes: 7 })
    expect(settingsIn('#scene=nowhere')).toMatchObject({ ...usual, unknown: 'nowhere' })
  })

  it('the playground URL loads a recorded run only if #run is not empty', () => {
    expect(parseFragment('#run=https%3A%2F%2Fexample.org%2Frun.ndjson')).toEqual({
      type: 'run',
      url: 'https://example.org/run.ndjson',
    })
    expect(parseFragment('#run=').type).toBe('scene')
  })
})
