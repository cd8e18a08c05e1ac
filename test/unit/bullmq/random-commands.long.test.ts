// The same tests at their full size: see `sized`.
import './random-commands.test.js'
