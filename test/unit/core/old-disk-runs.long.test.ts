// The same tests at their full size: see `sized`.
import './old-disk-runs.test.js'
