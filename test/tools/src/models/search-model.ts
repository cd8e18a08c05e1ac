// Searches one of the project's models. Unlike `modelCheck`, it also checks for stuck states.
import type { Model } from '../../../../dist/testing/model-checker/model.js'
import { Search, type SearchOptions, type SearchResult } from '../../../../dist/testing/model-checker/search.js'
import { stuckStateCheck } from './stuck-states.js'

/** Visits every state of the model, or stops at the first violation. */
export function searchModel(model: Model, options: Omit<SearchOptions, 'checkState'> = {}): SearchResult {
  const { guard = null } = options
  // A quorum that has lost committed entries is meant to elect no leader.
  const losesData = model.wipes || model.oldDisks.length > 0
  const checkState = losesData ? undefined : stuckStateCheck(model, guard)
  return new Search(model, { ...options, checkState }).run()
}
