// A Vitest pool whose workers run on another Node.js, so that one queue can hold files for two releases.
import { ForksPoolWorker } from 'vitest/node'

/** Returns the value of a project's `pool` option for the Node.js program at `execPath`. */
export function otherNodePool(execPath) {
  class OtherNodeWorker extends ForksPoolWorker {
    name = 'other-node'

    start() {
      // Vitest has no option for the program. It forks synchronously here, and `fork` defaults to `process.execPath`.
      const own = process.execPath
      process.execPath = execPath
      try {
        return super.start()
      } finally {
        process.execPath = own
      }
    }
  }
  return { name: 'other-node', createPoolWorker: (options) => new OtherNodeWorker(options) }
}
