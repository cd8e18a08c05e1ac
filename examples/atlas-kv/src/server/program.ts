// The lifecycle of a server process: exit codes, signals and parent exit. Exits with 2 for a usage error, 1 for any
// other failure, and 0 after a signal. A second signal exits immediately.
import type { Logger } from 'helios-raft'
import { UsageError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'
import { makeNonBlocking } from '../log/line-writer.js'
import { oneLine } from '../log/one-line.js'

/** Shutdown timeout, after which the process exits anyway. */
const SHUTDOWN_MS = 4_500

/** What `runService` starts and stops. */
export interface Service {
  start(): Promise<void>
  stop(): Promise<void>
  /**
   * Called on SIGHUP. Without this method, SIGHUP stops the service. On Windows it always does, because there it means
   * that the console closed.
   */
  reload?(): void
}

/**
 * Prints the error to standard error and exits. A UsageError prints one line per problem and exits with 2; other errors
 * exit with 1.
 */
export function exitWith(name: string, error: unknown): never {
  printError(name, error)
  process.exit(error instanceof UsageError ? 2 : 1)
}

/** Prints the error without blocking, so that a stalled terminal cannot delay the exit. */
function printError(name: string, error: unknown): void {
  const text = errorText(error)
  const problems = error instanceof UsageError ? text.split('\n') : [text]
  makeNonBlocking(process.stderr).write(problems.map((problem) => `${name}: ${oneLine(problem)}\n`).join(''))
}

/**
 * Runs a service until a signal arrives or the parent closes the IPC channel, then exits the process.
 * @param create - creates the service; calling `fail` stops it and exits with status 1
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
    // The parent exited or closed the channel to stop us. This doesn't count as a second signal, because a terminal
    // signals both processes.
    if (!ending) onSignal()
  })
  // A closed output pipe must not crash the server.
  process.stdout.on('error', () => {})
  makeNonBlocking(process.stderr).on('error', () => {})
  // The parent may have exited while this program was loading. `send` is defined only if there is an IPC channel.
  if (process.send !== undefined && !process.connected) return onSignal()
  try {
    service = create((error) => {
      if (ending) return
      printError(name, error)
      end(1)
    })
    await service.start()
  } catch (error) {
    if (!ending) exitWith(name, error)
  }
}
