// All scenes, in teaching order.
import { ELECTION, LOST_LEADER, PARTITION, REPLICATION, SNAPSHOT, SPLIT_VOTE } from './basic.js'
import { DIVERGED_LOG, FIGURE_8, FORGOTTEN_VOTE } from './hard.js'
import type { Scene } from './scene.js'

export const SCENES: readonly Scene[] = [
  ELECTION,
  REPLICATION,
  LOST_LEADER,
  SPLIT_VOTE,
  PARTITION,
  DIVERGED_LOG,
  FIGURE_8,
  FORGOTTEN_VOTE,
  SNAPSHOT,
]

export function sceneNamed(name: string): Scene | null {
  return SCENES.find((scene) => scene.name === name) ?? null
}
