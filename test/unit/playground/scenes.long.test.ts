// Runs the same tests at full size; see `sized`.
import './scenes.test.js'
