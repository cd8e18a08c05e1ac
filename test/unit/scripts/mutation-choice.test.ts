// Mutant selection by `npm run mutation` with --since and --sample. A mistake here would change the published score.
import { expect, it } from 'vitest'

const { changedLines, isChosen } = await import(new URL('../../mutation/choice.mjs', import.meta.url).href)

it("the mutation test's --since option selects only the mutants on lines that the git diff adds or changes", () => {
  const diff = [
    '+++ b/src/a.ts',
    '@@ -1 +2 @@ x',
    '@@ -4,2 +4,0 @@',
    '@@ -7,0 +6,2 @@',
    '+++ b/src/b.ts',
    '@@ -9 +9 @@',
  ]
  const choice = { lines: changedLines(diff.join('\n')), percent: 100, seed: '1' }
  const chosenIn = (file: string) =>
    [1, 2, 3, 4, 5, 6, 7, 8, 9].filter((line) => isChosen(choice, { id: '0', file, line }))
  expect(['src/a.ts', 'src/b.ts', 'src/c.ts'].map(chosenIn)).toEqual([[2, 6, 7], [9], []])
})

it("the mutation test's --sample option selects about the requested percentage of mutants, and different seeds give independent samples", () => {
  const ids = Array.from({ length: 2_000 }, (_, id) => `${id}`)
  const drawn = (...seeds: string[]) =>
    ids.filter((id) => seeds.every((seed) => isChosen({ percent: 25, seed }, { id })))
  expect(drawn('1').length / ids.length).toBeCloseTo(0.25, 1)
  expect(drawn('1', '2').length / ids.length).toBeCloseTo(0.0625, 1)
})
