// The same tests at their full size: see `sized`.
import './scenes.test.js'
