// Runs the same tests at full size; see `sized`.
import './rate-model.test.js'
