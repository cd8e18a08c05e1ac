// Measures a built checkout in a process of its own, which has the flags that the meter needs.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Measurement } from './loads.js'
import { METER_FLAGS } from './meter.js'

const PROGRAM = fileURLToPath(new URL('./measuring-process.js', import.meta.url))
const MAX_OUTPUT_BYTES = 2 ** 26
/** If a broken transport lost a message, its listeners would keep the process waiting forever. */
const TIMEOUT_MS = 600_000

/** @throws Error if the process fails, after it has printed why */
export function measure(checkout: string): Measurement {
  const directory = mkdtempSync(join(tmpdir(), 'helios-write-cost-'))
  // Variables such as NODE_OPTIONS and NODE_V8_COVERAGE would change what is counted.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_')))
  try {
    // V8 reports scripts by their real paths.
    const args = [...METER_FLAGS, PROGRAM, realpathSync(checkout), directory]
    const { status, signal, error, stdout } = spawnSync(process.execPath, args, {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
      encoding: 'utf8',
      maxBuffer: MAX_OUTPUT_BYTES,
      timeout: TIMEOUT_MS,
    })
    if (error !== undefined) throw error
    if (status !== 0) throw new Error(`measuring ${checkout} failed with ${signal ?? `exit code ${status}`}`)
    return JSON.parse(stdout) as Measurement
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
