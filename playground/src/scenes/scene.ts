// Defines a scene: an initial cluster state, and the scripted events that follow.
import type { NodeId } from 'helios-raft/core'
import type { Disk } from '../world/disk.js'
import type { Cue, World } from '../world/world.js'

interface SceneText {
  /** What happens, in two or three sentences. */
  readonly about: string
  /** Suggestions for the user. */
  readonly tries: readonly string[]
}

/** A rule that the user can switch off, to see why it is needed. */
interface BreakableRule {
  /** One of the seeded bugs of the library's simulator. */
  readonly bug: string
  /** The rule, as a sentence. */
  readonly text: string
  /** Whether the rule is off by default. */
  readonly isBroken: boolean
  /** The scene's last cue while the rule is on, which says what the rule has prevented. */
  readonly conclusion: Cue
  /** Replaces the text of the scene when the user has flipped the switch. */
  readonly otherwise: SceneText
}

export interface Scene extends SceneText {
  /** The scene's name in the URL. */
  readonly name: string
  readonly title: string
  readonly nodes: number
  /** Whether the scene needs exactly this number of nodes. */
  readonly isFixed?: boolean
  readonly disks?: Readonly<Record<NodeId, Disk>>
  readonly down?: readonly NodeId[]
  readonly appendEntries?: number
  readonly cues?: readonly Cue[]
  readonly rule?: BreakableRule
}

/** Returns the scene's description for the given state of its rule switch. */
export function textOf(scene: Scene, isRuleBroken: boolean): SceneText {
  return scene.rule === undefined || scene.rule.isBroken === isRuleBroken ? scene : scene.rule.otherwise
}

/** A cue condition that holds from `atMs` on. */
export const after =
  (atMs: number) =>
  (world: World): boolean =>
    world.now >= atMs

export const leads =
  (node: NodeId) =>
  (world: World): boolean =>
    world.machine(node).core?.state.role === 'leader'

/** A cue condition: there is a leader, and all running nodes know that everything up to `index` is committed. */
export const committedEverywhere =
  (index: number) =>
  (world: World): boolean =>
    world.leader !== null &&
    [...world.machines.values()].every(({ core }) => core === null || core.state.commitIndex >= index)

/** Returns the leader's id. Call only when there is a leader. */
export function leaderOf(world: World): NodeId {
  return world.leader?.id ?? ''
}

export function followersOf(world: World): readonly NodeId[] {
  return [...world.machines.keys()].filter((id) => id !== leaderOf(world))
}
