// Streams a backup as a response, at the reader's pace.
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { RaftError } from '../base/errors.js'
import { monotonicNow } from '../base/timers.js'
import { pollProgress, snapshotWatch } from './progress.js'
import type { Call } from './routes.js'

/**
 * How many timeouts a full socket is waited for. It drains only after megabytes have left the buffers on the way, so a
 * slow reader looks stalled long before it is.
 */
const DRAIN_TIMEOUTS = 10

/** Allows one backup at a time, because each keeps a snapshot on the node's disk. */
export class BackupStream {
  #isRunning = false

  /** Resolves when the last chunk is written. The caller ends the response. @throws RaftError */
  async send({ node, options: { signal, timeoutMs }, onProgress }: Call, response: ServerResponse): Promise<void> {
    if (this.#isRunning) {
      throw new RaftError('RAFT_OVERLOADED', 'a backup of this node is in progress: wait, or back up another member')
    }
    this.#isRunning = true
    const hasSnapshotAdvanced = snapshotWatch(node)
    let drainsBy = 0
    // Writing the snapshot is progress, although nothing is sent until it is complete.
    const hasAdvanced = (): boolean => (response.headersSent ? monotonicNow() < drainsBy : hasSnapshotAdvanced())
    const endPoll = pollProgress(hasAdvanced, onProgress)
    try {
      response.setHeader('Content-Type', 'application/octet-stream')
      for await (const chunk of node.backup({ signal })) {
        drainsBy = monotonicNow() + DRAIN_TIMEOUTS * timeoutMs
        if (!response.write(chunk)) await once(response, 'drain', { signal })
        drainsBy = 0
        onProgress()
      }
    } finally {
      endPoll()
      this.#isRunning = false
    }
  }
}
