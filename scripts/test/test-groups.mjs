// Groups test files and runs them group by group, so that `npm test` can report progress.
import { BaseSequencer } from 'vitest/node'
import { readDurations } from './durations.mjs'

/** Returns a test file's path, relative to the project's root. */
export function pathOf({ project, moduleId }) {
  return moduleId.slice(project.config.root.length + 1)
}

/** Returns a test file's group, based on its folder: `unit/core`, `integration` or, for an example, `atlas-kv/unit`. */
export function groupOf(file) {
  const folders = pathOf(file).split('/').slice(0, -1)
  if (folders[0] === 'examples') return [folders[1], ...folders.slice(3, 4)].join('/')
  return folders.slice(1, folders[1] === 'unit' ? 3 : 2).join('/') || 'test'
}

/**
 * Sorts files by group. Within a group, Vitest's order is kept: files that failed or were slow last time come first.
 */
export class GroupSequencer extends BaseSequencer {
  async sort(files) {
    // Sort by project first, because a worker is reused only if the next file is in the same project.
    const sortKeyOf = (file) => `${file.project.name} ${groupOf(file)}`
    return (await super.sort(files)).toSorted((one, other) => sortKeyOf(one).localeCompare(sortKeyOf(other), 'en'))
  }
}

/** Starts the longest files first, so that no worker idles at the end. The others follow by group, and share workers. */
export class LongestFirstSequencer extends GroupSequencer {
  async sort(files) {
    const durations = readDurations()
    const secondsOf = (file) => durations[pathOf(file)] ?? 0
    return (await super.sort(files)).toSorted((one, other) => secondsOf(other) - secondsOf(one))
  }
}
