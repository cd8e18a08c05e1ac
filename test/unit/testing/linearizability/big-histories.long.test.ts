// The same tests at their full size: see `sized`.
import './big-histories.test.js'
