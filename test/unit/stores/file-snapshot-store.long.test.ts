// The same tests at their full size: see `sized`.
import './file-snapshot-store.test.js'
