// The parsers of the library, with damaged inputs.
import { describeTargets } from './short-run.js'
import { TARGETS } from './src/targets.js'

describeTargets(TARGETS)
