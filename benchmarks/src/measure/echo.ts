// The echo server for the round-trip baseline. It runs in a separate process, like a peer.
import { serveEcho } from './baselines.js'

serveEcho()
