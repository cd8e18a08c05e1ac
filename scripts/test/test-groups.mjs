// The groups of test files, and an order in which one group ends after the other, so that `npm test` can show its progress.
import { BaseSequencer } from 'vitest/node'

/** From the folder of a test file: `unit/core`, `integration`, and for an example `atlas-kv/unit`. */
export function groupOf({ project, moduleId }) {
  const folders = moduleId.slice(project.config.root.length).split('/').slice(1, -1)
  if (folders[0] === 'examples') return [folders[1], ...folders.slice(3, 4)].join('/')
  return folders.slice(1, folders[1] === 'unit' ? 3 : 2).join('/') || 'test'
}

/** Within a group the order is vitest's: what failed or took long last time comes first. */
export class GroupSequencer extends BaseSequencer {
  async sort(files) {
    // A worker is kept only while the next file is of the same project.
    const placeOf = (file) => `${file.project.name} ${groupOf(file)}`
    return (await super.sort(files)).toSorted((one, other) => placeOf(one).localeCompare(placeOf(other), 'en'))
  }
}
