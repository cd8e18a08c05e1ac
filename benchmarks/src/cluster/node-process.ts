// The process that hosts one node of the cluster under test, or all of them. The parent calls it over IPC, and it exits
// when the parent does.
import type { IpcResponse, Asked, Setup } from './calls.js'
import { Host } from './host.js'

const host = new Host(JSON.parse(process.argv[2] ?? '{}') as Setup)

process.on('message', ({ number, call, request }: Asked) => {
  const answer = host.calls[call] as (request: unknown) => Promise<unknown>
  answer(request).then(
    (reply) => process.send?.({ number, reply } satisfies IpcResponse),
    (error: unknown) => {
      console.error(`${call} failed:`, error)
      process.exit(1)
    },
  )
})
process.on('disconnect', () => process.exit(0))
// Ctrl-C goes to the whole process group. Ignore it and let the parent stop the run.
process.on('SIGINT', () => {})
