// Parses the fragment of the URL: `#scene=figure-8&seed=3&rule=broken`, or `#run=URL`. Anything else in it is ignored.
import { sceneNamed, SCENES } from '../scenes/index.js'
import type { Scene } from '../scenes/scene.js'
import type { LiveSettings } from '../play/live-run.js'

export const FEWEST_NODES = 3
export const MOST_NODES = 7
const MAX_SEED = 1_000_000

export type Route =
  | { readonly type: 'scene'; readonly settings: LiveSettings; readonly unknown: string | null }
  | { readonly type: 'run'; readonly url: string }

export function parseFragment(hash: string): Route {
  const words = new URLSearchParams(hash.replace(/^#/, ''))
  const url = words.get('run')
  if (url !== null && url.trim() !== '') return { type: 'run', url: url.trim() }
  const name = words.get('scene')
  const scene = sceneNamed(name ?? '') ?? (SCENES[0] as Scene)
  const nodes =
    scene.isFixed === true ? scene.nodes : within(words.get('nodes'), [FEWEST_NODES, MOST_NODES], scene.nodes)
  const seed = within(words.get('seed'), [1, MAX_SEED], 1)
  const isRuleBroken = { broken: true, kept: false }[words.get('rule') ?? ''] ?? scene.rule?.isBroken ?? false
  const settings = { scene, nodes, seed, isRuleBroken: isRuleBroken && scene.rule !== undefined }
  return { type: 'scene', settings, unknown: name === null || name === scene.name ? null : name }
}

/** Returns the shortest URL fragment for these settings. */
export function fragmentOf({ scene, nodes, seed, isRuleBroken }: LiveSettings): string {
  const words = new URLSearchParams({ scene: scene.name })
  if (nodes !== scene.nodes) words.set('nodes', String(nodes))
  if (seed !== 1) words.set('seed', String(seed))
  if (scene.rule !== undefined && isRuleBroken !== scene.rule.isBroken) {
    words.set('rule', isRuleBroken ? 'broken' : 'kept')
  }
  return `#${words}`
}

function within(text: string | null, [min, max]: readonly [number, number], otherwise: number): number {
  const number = /^\d+$/.test(text ?? '') ? Number(text) : Number.NaN
  return number >= min && number <= max ? number : otherwise
}
