// The same tests at their full size: see `sized`.
import './log-store-conformance.test.js'
