// Runs the same tests at full size; see `sized`.
import './big-histories.test.js'
