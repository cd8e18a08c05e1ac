// Runs the same tests at full size; see `sized`.
import './cluster-state.test.js'
