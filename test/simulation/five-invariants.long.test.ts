// Runs the same tests at full size. See `sized`.
import './five-invariants.test.js'
