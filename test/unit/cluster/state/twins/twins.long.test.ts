// Runs the same tests at full size; see `sized`.
import './twins.test.js'
