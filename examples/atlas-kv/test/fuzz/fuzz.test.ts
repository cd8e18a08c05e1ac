// Fuzzes the parsers of Atlas KV with corrupt inputs.
import { describeTargets } from '../../../../test/fuzz/short-run.js'
import { TARGETS } from './src/targets.js'

describeTargets(TARGETS)
