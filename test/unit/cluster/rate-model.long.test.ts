// The same tests at their full size: see `sized`.
import './rate-model.test.js'
