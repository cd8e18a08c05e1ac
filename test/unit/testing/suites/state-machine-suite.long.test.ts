// The same tests at their full size: see `sized`.
import './state-machine-suite.test.js'
