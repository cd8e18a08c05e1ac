// Runs the cluster state's property tests at full size; see `sized`.
import './state-properties.test.js'
