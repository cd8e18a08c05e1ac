// Runs the same tests at full size; see `sized`.
import './state-machine-disks.test.js'
