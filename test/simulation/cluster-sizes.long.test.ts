// Runs the same tests at full size. See `sized`.
import './cluster-sizes.test.js'
