// The same tests at their full size: see `sized`.
import './redis-differential.test.js'
