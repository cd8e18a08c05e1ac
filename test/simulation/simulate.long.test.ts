// The same tests at their full size: see `sized`.
import './simulate.test.js'
