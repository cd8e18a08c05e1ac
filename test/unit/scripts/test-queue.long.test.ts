// The order of a run above the quick size.
import { expect, it } from 'vitest'

const inProject = (path: string) => new URL(`../../../${path}`, import.meta.url)

it('the longest recorded test files start first, whatever their project, and the others follow by project', async () => {
  const { LongestFirstSequencer } = await import(inProject('scripts/test/test-groups.mjs').href)
  const { readDurations } = await import(inProject('scripts/test/durations.mjs').href)
  const recorded = Object.entries<number>(readDurations()).sort(([, one], [, other]) => other - one)
  const [longest] = recorded[0]!
  const [shortest] = recorded.at(-1)!
  const projectOf = (name: string) => ({ name, config: { root: '/root', sequence: { groupOrder: 0 } } })
  const files = [
    ['b', 'test/unit/one.test.ts'],
    ['a', shortest],
    ['a', 'test/unit/two.test.ts'],
    ['c', longest],
  ].map(([name, path]) => ({ project: projectOf(name!), moduleId: `/root/${path}`, path }))
  const cache = { getTestSpecificationResult: () => undefined }
  const sorted: typeof files = await new LongestFirstSequencer({ cache, config: { root: '/root' } }).sort(files)
  expect(sorted.map(({ path }) => path)).toEqual([longest, shortest, 'test/unit/two.test.ts', 'test/unit/one.test.ts'])
})
