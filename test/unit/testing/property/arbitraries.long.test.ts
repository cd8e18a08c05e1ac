// Runs the same tests at full size; see `sized`.
import './arbitraries.test.js'
