// Which results of StrykerJS `npm run mutation` counts as caught. A mistake here would change the published score.
import { expect, it } from 'vitest'

const { ENDLESS_LOOP, scoreLines } = await import(new URL('../../mutation/score.mjs', import.meta.url).href)

const totalOf = (result: object): string => scoreLines([{ file: 'src/a.ts', ...result }]).at(-1)

it.each([
  ['a failed test', { status: 'Killed' }, 0],
  ['an endless loop', { status: 'Timeout', statusReason: ENDLESS_LOOP }, 1],
])('the mutation score counts a mutant that causes %s as caught', (_, result, endless) => {
  expect(totalOf(result)).toBe(`mutants=1 caught=1 endless=${endless} undecided=0 score=100.0%`)
})

it.each([
  ['passes all tests', { status: 'Survived' }, 0],
  ['no test executes', { status: 'NoCoverage' }, 0],
  ["exceeds Stryker's wall-clock timeout", { status: 'Timeout' }, 1],
  ['crashes the runner', { status: 'RuntimeError' }, 1],
])('the mutation score does not count a mutant that %s as caught', (_, result, undecided) => {
  expect(totalOf(result)).toBe(`mutants=1 caught=0 endless=0 undecided=${undecided} score=0.0%`)
})
