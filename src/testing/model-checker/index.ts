// The exports of the model checker for `helios-raft/testing`. It runs the production core.
export { modelCheck, type ModelCheckFeature, type ModelCheckOptions } from './model-check.js'
export type { SearchResult as ModelCheckResult } from './search.js'
