// The same tests at their full size: see `sized`.
import './fuzz.test.js'
