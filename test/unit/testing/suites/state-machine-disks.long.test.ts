// Runs the tests of `state-machine-disks.test.ts` with the larger sizes that `sized()` selects in a long test file.
import './state-machine-disks.test.js'
