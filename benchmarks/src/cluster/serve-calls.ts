// The counterpart of the class `Child` that runs in the child process, and answers the parent's calls over IPC.
import type { IpcResponse } from './calls.js'

interface IpcRequest<Name> {
  readonly number: number
  readonly call: Name
  readonly request: never
}

/** Answers the parent's IPC calls. A failed call ends this process, which rejects the call in the parent. */
export function serveCalls<Name extends string>(calls: Record<Name, (request: never) => Promise<unknown>>): void {
  process.on('message', ({ number, call, request }: IpcRequest<Name>) => {
    calls[call](request).then(
      (reply = null) => process.send?.({ number, reply } satisfies IpcResponse),
      (error: unknown) => {
        console.error(`${call} failed:`, error)
        process.exit(1)
      },
    )
  })
  process.on('disconnect', () => process.exit(0))
  // Ctrl-C goes to the whole process group. Ignore it and let the parent stop the run.
  process.on('SIGINT', () => {})
}
