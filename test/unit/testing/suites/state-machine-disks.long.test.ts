// Runs the tests of `state-machine-disks.test.ts` at full size; see `sized`.
import './state-machine-disks.test.js'
