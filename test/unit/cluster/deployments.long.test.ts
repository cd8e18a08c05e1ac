// The same tests at their full size: see `sized`.
import './deployments.test.js'
