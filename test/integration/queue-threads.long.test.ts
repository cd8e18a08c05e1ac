// With a thread that computes for 15 s, and one that has to be ended.
import './queue-threads.test.js'
