// Preloaded into each copy before the program. Passes the copy's id, members and directory to `openCluster`, and kills
// the copy when `helios-raft try` is gone.
import { rmSync } from 'node:fs'

const { HELIOS_RAFT_TRY: place } = process.env
// Keep the variable from being inherited by the program's own child processes.
delete process.env['HELIOS_RAFT_TRY']
if (place !== undefined) {
  const tryOut = JSON.parse(place) as { readonly directory: string }
  Object.assign(globalThis, { [Symbol.for('helios-raft/try-out')]: tryOut })
  process.on('disconnect', () => {
    try {
      rmSync(tryOut.directory, { recursive: true, force: true })
    } finally {
      process.kill(process.pid, 'SIGKILL')
    }
  })
  // Don't let the IPC channel keep the process alive, so that the program can exit on its own.
  process.channel?.unref()
}
