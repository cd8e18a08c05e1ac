// Simulates a disk whose syncs take longer, such as a network volume. In every system, the thread that syncs the log
// first sleeps in the kernel: see slow-sync.c and the Go package slowsync in benchmarks/peers.
import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { THIS_CHECKOUT } from '../cluster/checkouts.js'

const DELAY_US = 1_000

/** Labels the simulation in a report. */
export const SLOW_SYNC_NOTE = `The slow-sync systems have a simulated disk: each sync of the log takes ${DELAY_US / 1_000} ms longer.`

/** Slows the syncs of a Go program. */
export const SLOW_SYNC_FLAG = `-sync-delay=${DELAY_US}us`

/** Compiles the preloaded library, and returns the environment variables that slow the syncs of a Node.js process. */
export function slowSyncEnvironment(): NodeJS.ProcessEnv {
  const source = join(THIS_CHECKOUT, 'benchmarks/peers/slow-sync.c')
  const folder = join(THIS_CHECKOUT, 'data/bench/peers')
  const library = 'slow-sync.so'
  const compiled = join(folder, `${library}.${process.pid}`)
  mkdirSync(folder, { recursive: true })
  execFileSync('cc', ['-O2', '-shared', '-fPIC', `-DDELAY_US=${DELAY_US}`, '-o', compiled, source, '-ldl'])
  // Running processes may have mapped the previous file, so it must not be overwritten in place.
  renameSync(compiled, join(folder, library))
  return {
    // LD_PRELOAD can't hold a path with a space.
    LD_PRELOAD: library,
    LD_LIBRARY_PATH: [folder, process.env['LD_LIBRARY_PATH']].filter(Boolean).join(':'),
    // With io_uring, libuv would bypass the C library.
    UV_USE_IO_URING: '0',
  }
}
