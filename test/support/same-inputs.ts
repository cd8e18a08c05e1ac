// Fixes the fast-check seed, so that a property test's result depends only on the code.
import * as fc from 'fast-check'
import { SEED } from './seed.js'

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: SEED })
