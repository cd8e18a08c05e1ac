// Runs the same tests at full size; see `sized`.
import './deployments.test.js'
