// The same tests at their full size: see `sized`.
import './flight-recorder.test.js'
