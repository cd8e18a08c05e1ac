// The full-size run: a thread that computes for 15 s, and one that has to be terminated.
import './queue-threads.test.js'
