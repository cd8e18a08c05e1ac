// Runs the cluster state's property tests with the larger sizes that `sized()` selects in a long test file.
import './state-properties.test.js'
