// Runs the same tests at full size. See `sized`.
import './disk-rollback-runs.test.js'
