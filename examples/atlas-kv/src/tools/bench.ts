// `atlasctl bench`: measures one node's throughput and latency for writes, then for reads. The benchmark is
// closed-loop: each connection waits for a reply before sending its next request, so the latencies apply only to this
// load.
import { randomBytes } from 'node:crypto'
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'
import type { BenchCommand } from '../config/data-options.js'
import { StartError } from '../config/usage-error.js'
import { formatAddress, isLoopback } from '../config/values.js'
import { dial, tlsReason } from '../net/outbound.js'
import { oneLine } from '../log/one-line.js'
import { reasonOf } from '../node/start-error.js'
import { RespClient } from '../resp/resp-client.js'
import { credentialsOf } from './credentials.js'
import { jsonText } from './status-text.js'
import { formatTable } from './table.js'

const NS_PER_MS = 1e6

interface Run {
  readonly operation: 'SET' | 'GET'
  readonly seconds: number
  /** Latencies of successful requests, in ns. */
  readonly latencies: RecordableHistogram
  errors: number
  /** The first error message. */
  error: string | null
}

/** Runs the benchmark. Returns the report, and whether every request succeeded. Rejects with StartError. */
export async function bench(command: BenchCommand, signal: AbortSignal): Promise<{ text: string; isHealthy: boolean }> {
  const clients = await connect(command)
  const prefix = `atlasctl-bench:${randomBytes(6).toString('hex')}`
  const keys = clients.map((_, i) => `${prefix}:${i}`)
  const value = 'x'.repeat(command.valueBytes)
  try {
    const writes = await measure('SET', command, signal, (i) => clients[i]?.call('SET', keys[i] ?? '', value))
    const reads = await measure('GET', command, signal, (i) => clients[i]?.call('GET', keys[i] ?? ''))
    return { text: textOf([writes, reads], command), isHealthy: writes.errors + reads.errors === 0 }
  } finally {
    await clients[0]?.call('DEL', ...keys).catch(() => {})
    for (const client of clients) client.close()
  }
}

async function connect({ node, login, clients }: BenchCommand): Promise<readonly RespClient[]> {
  const { user, password, trust } = await credentialsOf(login)
  const address = node.host === '' ? { ...node, host: '127.0.0.1' } : node
  if (password !== null && trust === null && !isLoopback(address)) {
    throw new StartError(
      'bench sends the password in plain text, as every Redis client does: add --tls-ca FILE, or run it on the machine of a node',
    )
  }
  const open = async (): Promise<RespClient> => {
    const client = await RespClient.over(dial(trust, { address, id: null }))
    const answer = password === null ? await client.call('PING') : await client.call('AUTH', user, password)
    if (!(answer instanceof Error)) return client
    client.close()
    throw new StartError(`${formatAddress(address)} refused: ${answer.message}`)
  }
  const opened = await Promise.allSettled(Array.from({ length: clients }, open))
  const failure = opened.find((each) => each.status === 'rejected')
  if (failure === undefined) return opened.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []))
  for (const each of opened) if (each.status === 'fulfilled') each.value.close()
  const error: unknown = failure.reason
  if (error instanceof StartError) throw error
  const reason =
    tlsReason(error) ?? reasonOf(error).replace('does it have HTTP (--http)?', 'is it the port for Redis clients?')
  throw new StartError(`no node answers RESP at ${formatAddress(address)} (--addr): ${reason}`, { cause: error })
}

async function measure(
  operation: Run['operation'],
  { clients, durationMs }: BenchCommand,
  signal: AbortSignal,
  call: (client: number) => Promise<unknown> | undefined,
): Promise<Run> {
  const latencies = createHistogram()
  const failed = { errors: 0, error: null as string | null }
  const start = performance.now()
  const end = start + durationMs
  const work = async (client: number): Promise<void> => {
    while (performance.now() < end && !signal.aborted) {
      const sentAt = performance.now()
      const answer = await call(client)
      if (answer instanceof Error) {
        failed.errors += 1
        failed.error ??= answer.message
      } else latencies.record(Math.max(1, Math.round((performance.now() - sentAt) * NS_PER_MS)))
    }
  }
  await Promise.all(Array.from({ length: clients }, (_, client) => work(client))).catch((error: unknown) => {
    throw new StartError(`the connection to the node was lost during the benchmark: ${reasonOf(error)}`, {
      cause: error,
    })
  })
  return { operation, seconds: (performance.now() - start) / 1_000, latencies, ...failed }
}

function textOf(runs: readonly Run[], { clients, valueBytes, output }: BenchCommand): string {
  const results = runs.map(({ operation, seconds, latencies, errors, error }) => {
    const ms = (ns: number): number => Math.round(ns / (NS_PER_MS / 100)) / 100
    const isEmpty = latencies.count === 0
    const at = (percent: number): number => (isEmpty ? 0 : ms(latencies.percentile(percent)))
    const perSecond = Math.round(latencies.count / seconds)
    return {
      operation,
      perSecond,
      p50Ms: at(50),
      p95Ms: at(95),
      p99Ms: at(99),
      maxMs: isEmpty ? 0 : ms(latencies.max),
      errors,
      error,
    }
  })
  if (output === 'json') return jsonText({ clients, valueBytes, results })
  const load = `${clients} connections, each with one request at a time; values of ${valueBytes} bytes`
  const problems = results.flatMap(({ operation, error }) =>
    error === null ? [] : [oneLine(`${operation}: ${error}`)],
  )
  const rows = results.map((each) =>
    Object.values({ ...each, error: undefined })
      .slice(0, -1)
      .map(String),
  )
  const titles = ['', 'per second', 'p50 ms', 'p95 ms', 'p99 ms', 'max ms', 'errors']
  const simple = rows.map((row) => row.map((cell, i) => `${titles[i]} ${cell}`.trim()).join(', '))
  return [...(output === 'simple' ? simple : [formatTable(titles, rows)]), load, ...problems].join('\n')
}
