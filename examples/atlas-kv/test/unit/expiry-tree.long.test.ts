// The same tests at their full size: see `sized`.
import './expiry-tree.test.js'
