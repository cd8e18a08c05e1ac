// The same tests at their full size: see `sized`.
import './leader-partitions.test.js'
