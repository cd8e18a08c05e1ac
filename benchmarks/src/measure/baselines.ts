// Hardware baselines, without the library: a raw durable write and a raw round trip. They are measured in the same run
// as the cluster, so that its results can be read as ratios on any machine.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { closedLoop } from './load.js'
import type { Table } from '../report/report.js'
import { summaryCells } from './rounds.js'
import type { Measured } from './samples.js'

const RECYCLED_BYTES = 4 * 1024 * 1024
const SYSTEM_CALLS = 200_000

export interface Baselines {
  /** A: one O_DSYNC write to a preallocated file. */
  readonly durableWrite: Measured
  /** A write at the end of a growing file, then fdatasync. */
  readonly growingWrite: Measured
  /** R: a round trip over one TCP connection to another process. */
  readonly roundTrip: Measured
  /** S: a no-op system call. */
  readonly systemCall: Measured
  /** Overhead of the load generator: 64 callers of a function that resolves immediately. */
  readonly generator: Measured
}

export async function measureBaselines(options: {
  readonly directory: string
  readonly sizeBytes: number
  readonly seconds: number
}): Promise<Baselines> {
  await mkdir(options.directory, { recursive: true })
  const { seconds } = options
  return {
    durableWrite: await recycledWrites(options),
    growingWrite: await growingWrites(options),
    roundTrip: await roundTrips(options),
    systemCall: systemCalls(),
    generator: await closedLoop({ callers: 64, seconds, call: () => Promise.resolve() }),
  }
}

type Options = Parameters<typeof measureBaselines>[0]

/** Returns A + R for one round, in µs: the lower bound on proposal latency. */
export function lowerBoundUs({ durableWrite, roundTrip }: Baselines): number {
  return durableWrite.p50Us + roundTrip.p50Us
}

export function baselineTable(rounds: readonly Baselines[]): Table {
  const row = (name: string, pick: (anchors: Baselines) => Measured) => [name, ...summaryCells(rounds.map(pick))]
  return {
    title: 'Hardware baselines, in the same rounds',
    columns: ['baseline', 'operations/s', 'p50 µs', 'p99 µs', 'lowest..highest operations/s'],
    rows: [
      row('A: durable write, recycled file, O_DSYNC', ({ durableWrite }) => durableWrite),
      row('durable write, growing file, fdatasync', ({ growingWrite }) => growingWrite),
      row('R: round trip over loopback', ({ roundTrip }) => roundTrip),
      row('S: empty system call', ({ systemCall }) => systemCall),
      row('load generator alone, 64 callers', ({ generator }) => generator),
    ],
  }
}

/** Times the system calls as a batch, because a single call is below the clock's resolution. */
function systemCalls(): Measured {
  const { getuid } = process
  if (getuid === undefined) return { perSecond: Number.NaN, p50Us: Number.NaN, p99Us: Number.NaN }
  const began = performance.now()
  for (let call = 0; call < SYSTEM_CALLS; call += 1) getuid()
  const us = ((performance.now() - began) * 1_000) / SYSTEM_CALLS
  return { perSecond: 1e6 / us, p50Us: us, p99Us: Number.NaN }
}

async function recycledWrites({ directory, sizeBytes, seconds }: Options): Promise<Measured> {
  const path = join(directory, 'anchor-recycled')
  const bytes = Buffer.alloc(sizeBytes, 1)
  const fresh = await open(path, 'w')
  await fresh.write(Buffer.alloc(RECYCLED_BYTES))
  await fresh.sync()
  await fresh.close()
  const file = await open(path, constants.O_WRONLY | constants.O_DSYNC)
  try {
    let position = 0
    const call = async () => {
      if (position + sizeBytes > RECYCLED_BYTES) position = 0
      await file.write(bytes, 0, sizeBytes, position)
      position += sizeBytes
    }
    return await closedLoop({ callers: 1, seconds, call })
  } finally {
    await file.close()
    await rm(path)
  }
}

async function growingWrites({ directory, sizeBytes, seconds }: Options): Promise<Measured> {
  const path = join(directory, 'anchor-growing')
  const bytes = Buffer.alloc(sizeBytes, 1)
  const file = await open(path, 'w')
  try {
    const call = async () => {
      await file.write(bytes)
      await file.datasync()
    }
    return await closedLoop({ callers: 1, seconds, call })
  } finally {
    await file.close()
    await rm(path)
  }
}

async function roundTrips({ sizeBytes, seconds }: Options): Promise<Measured> {
  const echo = fork(fileURLToPath(new URL('./echo.js', import.meta.url)))
  try {
    const [port] = (await once(echo, 'message')) as [number]
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    await once(socket, 'connect')
    const lost = once(socket, 'close').then(() => Promise.reject(new Error('the echo server closed its connection')))
    const measured = await Promise.race([closedLoop({ callers: 1, seconds, call: echoCall(socket, sizeBytes) }), lost])
    socket.destroy()
    return measured
  } finally {
    echo.kill('SIGKILL')
  }
}

function echoCall(socket: Socket, sizeBytes: number): () => Promise<void> {
  const bytes = Buffer.alloc(sizeBytes, 1)
  let missingBytes = 0
  let answered = () => {}
  socket.on('data', (chunk) => {
    missingBytes -= chunk.length
    if (missingBytes === 0) answered()
  })
  return () =>
    new Promise((resolve) => {
      missingBytes = sizeBytes
      answered = resolve
      socket.write(bytes)
    })
}

/** Runs a TCP echo server. Sends its port to the parent process, and exits when the parent does. */
export function serveEcho(): void {
  const server = createServer({ noDelay: true }, (socket) => socket.pipe(socket))
  server.listen(0, '127.0.0.1', () => {
    const address = server.address()
    process.send?.(typeof address === 'object' ? address?.port : null)
  })
  process.on('disconnect', () => process.exit(0))
}
