// The same tests at their full size: see `sized`.
import './five-invariants.test.js'
