// Runs the same tests at full size; see `sized`.
import './state-properties.test.js'
