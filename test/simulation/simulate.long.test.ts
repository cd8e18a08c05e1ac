// Runs the same tests at full size. See `sized`.
import './simulate.test.js'
