// The `signals` option: on SIGTERM or SIGINT, every cluster in this process that enabled it closes, and then the
// process exits. The handlers are installed only while such a cluster is open.
import { constants } from 'node:os'
import { isRaftError } from '../../base/errors.js'
import type { Logger } from '../../interfaces/logger.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { processWide } from '../../base/process-wide.js'

const SIGNALS = ['SIGTERM', 'SIGINT'] as const
/**
 * A second signal within this time counts as a duplicate of the first, in ms. Ctrl+C reaches a process from the
 * terminal, and again from npm, which forwards it.
 */
const DUPLICATE_SIGNAL_MS = 500

interface Closable {
  /** The application's shutdown work, which runs while the cluster is still usable. */
  readonly finish: (() => unknown) | undefined
  readonly close: () => Promise<void>
  readonly logger: Logger
}

const open = new Set<Closable>()
/** Arrival time of the first signal; null until then. */
let signalledAt: number | null = null

/**
 * Registers a cluster to be closed on a signal. Returns a function to call once the cluster has closed, for any reason.
 */
export function closeOnSignals(cluster: Closable): () => void {
  // If several copies of this library are loaded, one handles the signals for all of them. Otherwise the first copy to
  // close its clusters would exit the process while the rest were still closing.
  return processWide('close-at-signals', () => listenFor)(cluster)
}

function listenFor(cluster: Closable): () => void {
  if (open.size === 0 && signalledAt === null) for (const signal of SIGNALS) process.on(signal, onSignal)
  open.add(cluster)
  return () => {
    open.delete(cluster)
    if (open.size === 0 && signalledAt === null) stopListening()
  }
}

function onSignal(signal: NodeJS.Signals): void {
  if (signalledAt === null) {
    signalledAt = performance.now()
    void closeAll().finally(() => exitWithSignal(signal))
  } else if (performance.now() - signalledAt >= DUPLICATE_SIGNAL_MS) exitWithSignal(signal)
}

async function closeAll(): Promise<void> {
  const [first] = open
  // Closing rejects pending calls. A program that doesn't catch those rejections would crash before its peers were
  // notified.
  process.on('uncaughtException', (error: unknown) => {
    if (first !== undefined && !isCausedByClose(error)) reportError(first.logger, {}, 'Uncaught while closing', error)
  })
  // Run all shutdown functions before closing any cluster, because a request may use several clusters.
  await Promise.all([...open].map(finish))
  // Loop, because a cluster that was still opening may be added in the meantime.
  while (open.size > 0) await Promise.all([...open].map(close))
}

async function finish(cluster: Closable): Promise<void> {
  try {
    await cluster.finish?.()
  } catch (error) {
    reportError(cluster.logger, {}, 'The function of the option signals failed', error)
  }
}

async function close(cluster: Closable): Promise<void> {
  await cluster.close().catch((error: unknown) => reportError(cluster.logger, {}, 'The cluster failed to close', error))
  open.delete(cluster)
}

/**
 * Returns whether the close caused this error. An API that was given a task's signal throws its own error, with the
 * abort reason as the cause.
 */
function isCausedByClose(error: unknown): boolean {
  const cause = (error as { readonly cause?: unknown } | null | undefined)?.cause
  return isRaftError(error, 'RAFT_STOPPED') || isRaftError(cause, 'RAFT_STOPPED')
}

function exitWithSignal(signal: NodeJS.Signals): void {
  stopListening()
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal)
  // Re-raising the signal doesn't terminate a process that has other listeners, or PID 1 in a container.
  process.exit(128 + constants.signals[signal])
}

function stopListening(): void {
  for (const signal of SIGNALS) process.off(signal, onSignal)
}
