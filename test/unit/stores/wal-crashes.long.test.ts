// The same tests at their full size: see `sized`.
import './wal-crashes.test.js'
