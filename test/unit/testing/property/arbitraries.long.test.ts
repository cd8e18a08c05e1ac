// The same tests at their full size: see `sized`.
import './arbitraries.test.js'
