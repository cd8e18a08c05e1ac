// The same tests at their full size: see `sized`.
import './watch.test.js'
