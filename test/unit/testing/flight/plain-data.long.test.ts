// The same tests at their full size: see `sized`.
import './plain-data.test.js'
