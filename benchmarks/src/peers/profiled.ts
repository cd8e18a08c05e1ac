// Preloaded into a measured Node program with `node --import`, so that the parent can request CPU profiles over IPC.
// Each message carries the argument of `Profiler.take`, and is acknowledged when the call completes.
import { Profiler } from '../measure/profiler.js'

const profiler = new Profiler()
process.on('message', ({ profile }: { readonly profile: string | null }) => {
  void profiler.take(profile).then(() => process.send?.({ profile }))
})
// The IPC channel must not keep an otherwise finished program alive.
process.channel?.unref()
