import type { Model } from '../../../../src/testing/model-checker/model.js'
import { COMMON } from '../../../tools/src/models/models.js'

/** A minimal model: three voters, one term, and no optional features. */
export const SMALL: Model = { ...COMMON, name: 'small', description: 'for tests', maxTerm: 1, maxStates: 1_000_000 }
