// Runs the same tests at full size; see `sized`.
import './random-commands.test.js'
