// Fuzzes the library's parsers with corrupt inputs.
import { describeTargets } from './short-run.js'
import { TARGETS } from './src/targets.js'

describeTargets(TARGETS)
