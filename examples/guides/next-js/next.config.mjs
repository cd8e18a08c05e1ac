// Set `cacheHandlers` even if you don't use 'use cache', so that the server joins the cluster at startup.
import { resolve } from 'node:path'

const handler = resolve('shared-cache.mjs')

export default {
  cacheHandler: handler,
  cacheHandlers: { default: handler },
  // Gives the handler and your routes one copy of the library, and lets LevelDB find its binary.
  serverExternalPackages: ['helios-raft'],
}
