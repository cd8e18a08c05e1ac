// Runs the same tests at full size. See `sized`.
import './leader-partitions.test.js'
