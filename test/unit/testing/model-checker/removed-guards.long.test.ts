// Checks that removing each guard violates the expected invariant.
import { describe, expect, it } from 'vitest'
import { findModel } from '../../../tools/src/models/models.js'
import { REMOVED_GUARDS, removedGuardNames } from '../../../../src/testing/model-checker/removed-guards.js'
import { Search } from '../../../../src/testing/model-checker/search.js'

describe('removed guards', () => {
  it.each(removedGuardNames())(
    'the model checker finds the expected invariant violation when a Raft safety check is removed: %s',
    (name) => {
      const guard = REMOVED_GUARDS[name]!
      const model = findModel(guard.model!)!
      // The violation is found long before the model is exhausted; `maxStates` is only a cutoff.
      const { violation } = new Search({ ...model, maxStates: 1_000_000 }, { guard }).run()
      expect(violation?.invariant).toBe(guard.breaks)
      expect(violation?.script).toContain(`violated: ${guard.breaks}`)
    },
  )
})
