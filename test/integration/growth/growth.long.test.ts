// An application changes and grows on three processes over TCP, under load. Each deployment is rolled back once.
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { recipe, serviceLife } from './scenarios.mjs'

const NOTHING_WRONG = { lost: 0, doubled: 0, wrongResults: 0 }

it('a service that changes a rule, adds a part and moves to disk loses and duplicates no confirmed write', async () => {
  const run = await serviceLife({ directory: tempDirectory('helios-growth-') })
  expect(run).toMatchObject({ ...NOTHING_WRONG, early: { bonus: 0, note: 'RAFT_VERSION', move: 'RAFT_VERSION' } })
  const bonus = run.summaries[0]?.bonus
  expect(bonus).toBeGreaterThan(0)
  const summary = { bonus, pagesInMemory: 0, notes: ['before the move', 'after the move'] }
  expect(run.summaries).toMatchObject([summary, summary, summary])
}, 600_000)

it("the guide's recipe moves 100,000 objects to a LevelState in commands of 500, despite a crash, and loses no confirmed write", async () => {
  const run = await recipe({ directory: tempDirectory('helios-growth-'), filled: 100_000 })
  expect(run).toMatchObject({ ...NOTHING_WRONG, interruption: 'the move was interrupted', mostPages: 500 })
  const summary = { pagesInMemory: 0, intact: 100_000 }
  expect(run.summaries).toMatchObject([summary, summary, summary])
}, 600_000)
