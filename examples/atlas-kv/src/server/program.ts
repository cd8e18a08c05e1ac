// The lifecycle of a server process: exit codes, signals, and the parent's exit. It exits with 2 for wrong usage, 1 for
// any other failure, and 0 after a signal. A second signal ends it at once.
import type { Logger } from 'helios-raft'
import { UsageError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'
import { neverWait } from '../log/line-writer.js'
import { oneLine } from '../log/one-line.js'

/** A longer shutdown is cut off. */
const SHUTDOWN_MS = 4_500

interface Service {
  start(): Promise<void>
  stop(): Promise<void>
  /** Called on SIGHUP, which stops a service that lacks this method. On Windows SIGHUP means the console closed, and always stops it. */
  reload?(): void
}

/** Ends the process with an error: a line on standard error, or one for each problem of a UsageError. Status 2 for that, else 1. */
export function exitWith(name: string, error: unknown): never {
  complain(name, error)
  process.exit(error instanceof UsageError ? 2 : 1)
}

/** Exiting must not wait for a stalled terminal. */
function complain(name: string, error: unknown): void {
  const text = errorText(error)
  const problems = error instanceof UsageError ? text.split('\n') : [text]
  neverWait(process.stderr).write(problems.map((problem) => `${name}: ${oneLine(problem)}\n`).join(''))
}

/**
 * Runs a service until a signal comes, or until the parent closes its channel to this process. Ends the process.
 * @param create - makes the service; `fail` ends it and the process with status 1
 */
export async function runService(
  name: string,
  logger: Logger,
  create: (fail: (error: unknown) => void) => Service,
): Promise<void> {
  let service: Service | null = null
  let ending = false
  const end = (status: number): void => {
    ending = true
    const timer = setTimeout(() => exitWith(name, new Error(`not closed within ${SHUTDOWN_MS} ms`)), SHUTDOWN_MS)
    const stopped = service?.stop() ?? Promise.resolve()
    stopped.then(
      () => {
        clearTimeout(timer)
        logger.info({}, 'Shutdown complete')
        process.exit(status)
      },
      (error: unknown) => exitWith(name, error),
    )
  }
  const onSignal = (): void => {
    if (ending) process.exit(1)
    logger.info({}, 'Shutting down...')
    end(0)
  }
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, onSignal)
  process.on('SIGHUP', () => {
    if (service?.reload === undefined || process.platform === 'win32') onSignal()
    else if (!ending) service.reload()
  })
  process.on('disconnect', () => {
    // The parent is gone, or closes the channel to end us. This is no second signal, because a terminal signals both
    // processes.
    if (!ending) onSignal()
  })
  // A reader of our output that goes away must not end us.
  process.stdout.on('error', () => {})
  neverWait(process.stderr).on('error', () => {})
  // The parent may have gone while this program was loaded. Without a channel to one there is no `send`.
  if (process.send !== undefined && !process.connected) return onSignal()
  try {
    service = create((error) => {
      if (ending) return
      complain(name, error)
      end(1)
    })
    await service.start()
  } catch (error) {
    if (!ending) exitWith(name, error)
  }
}
