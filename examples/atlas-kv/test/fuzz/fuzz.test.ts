// The parsers of Atlas KV, with damaged inputs.
import { describeTargets } from '../../../../test/fuzz/short-run.js'
import { TARGETS } from './src/targets.js'

describeTargets(TARGETS)
