// Preloaded into each child process of `helios-raft try`, before the user's program. Passes the node id, members and
// directory to `openCluster`, and kills the child process when its parent is gone.
import { rmSync } from 'node:fs'

const { HELIOS_RAFT_TRY: place } = process.env
// Delete the environment variable, so that processes spawned by the user's program don't inherit it.
delete process.env['HELIOS_RAFT_TRY']
if (place !== undefined) {
  const trial = JSON.parse(place) as { readonly directory: string }
  Object.assign(globalThis, { [Symbol.for('helios-raft/try-out')]: trial })
  process.on('disconnect', () => {
    try {
      rmSync(trial.directory, { recursive: true, force: true })
    } finally {
      process.kill(process.pid, 'SIGKILL')
    }
  })
  // Don't let the IPC channel keep the process alive, so that the program can exit on its own.
  process.channel?.unref()
}
