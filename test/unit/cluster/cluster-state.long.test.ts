// The same tests at their full size: see `sized`.
import './cluster-state.test.js'
