// Runs the same tests at full size; see `sized`.
import './state-machine-suite.test.js'
