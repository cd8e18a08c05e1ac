// Checks the cost of a write against its budget, in a built tree. `--help` lists the options.
import { buildRelease } from '../test/integration/upgrade/release.mjs'
import { runWriteCost } from './dist/write-cost/command.js'

process.exitCode = await runWriteCost(process.argv.slice(2), (revision) => buildRelease(revision).folder)
