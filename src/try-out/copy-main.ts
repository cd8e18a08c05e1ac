// Loaded into each copy before the program: tells `openCluster` its place in the cluster, and ends the copy when
// `helios-raft try` is gone.
import { rmSync } from 'node:fs'

const { HELIOS_RAFT_TRY: place } = process.env
// Not for programs that this one starts.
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
  // The program may end by itself.
  process.channel?.unref()
}
