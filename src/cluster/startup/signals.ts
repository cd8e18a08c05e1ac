// The option `signals`: on SIGTERM and SIGINT, all clusters of this process that asked for it close, and then the
// process ends. It listens only while such a cluster is open.
import { constants } from 'node:os'
import { isRaftError } from '../../errors.js'
import type { Logger } from '../../interfaces/logger.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { processWide } from '../../process-wide.js'

const SIGNALS = ['SIGTERM', 'SIGINT'] as const
/**
 * A signal this soon after the first counts as the same one, ms: Ctrl+C reaches a process from the terminal, and again
 * from npm, which passes it on.
 */
const ECHO_MS = 500

interface Closable {
  /** What the application has to finish while the cluster still serves it. */
  readonly finish: (() => unknown) | undefined
  readonly close: () => Promise<void>
  readonly logger: Logger
}

const open = new Set<Closable>()
/** When the first signal came; null before. */
let signalledAt: number | null = null

/** Returns what to call when the cluster has closed, for whatever reason. */
export function closeAtSignals(cluster: Closable): () => void {
  // One copy of the library listens for all: otherwise the first to finish would end the process.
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
    void closeAll().finally(() => endBy(signal))
  } else if (performance.now() - signalledAt >= ECHO_MS) endBy(signal)
}

async function closeAll(): Promise<void> {
  const [first] = open
  // Closing rejects the calls that wait. A program that doesn't catch that would end before the others were told.
  process.on('uncaughtException', (error: unknown) => {
    if (first !== undefined && !isOfClosing(error)) reportError(first.logger, {}, 'Uncaught while closing', error)
  })
  // All of them first: a request may use several clusters.
  await Promise.all([...open].map(finish))
  // One that was being opened may come meanwhile.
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

/** An API that receives a task's signal throws its own error, with the reason as the cause. */
function isOfClosing(error: unknown): boolean {
  const cause = (error as { readonly cause?: unknown } | null | undefined)?.cause
  return isRaftError(error, 'RAFT_STOPPED') || isRaftError(cause, 'RAFT_STOPPED')
}

function endBy(signal: NodeJS.Signals): void {
  stopListening()
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal)
  // The signal doesn't end a process that has other listeners, nor the first process of a container.
  process.exit(128 + constants.signals[signal])
}

function stopListening(): void {
  for (const signal of SIGNALS) process.off(signal, onSignal)
}
