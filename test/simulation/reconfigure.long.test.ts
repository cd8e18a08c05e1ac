// Runs the same tests at full size. See `sized`.
import './reconfigure.test.js'
