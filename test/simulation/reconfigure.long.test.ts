// The same tests at their full size: see `sized`.
import './reconfigure.test.js'
