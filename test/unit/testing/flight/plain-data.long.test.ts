// Runs the same tests at full size; see `sized`.
import './plain-data.test.js'
