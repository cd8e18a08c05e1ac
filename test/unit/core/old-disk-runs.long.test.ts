// Runs the same tests at full size. See `sized`.
import './old-disk-runs.test.js'
