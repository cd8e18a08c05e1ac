// Reads process statistics from /proc on Linux. A process that exits while being read counts as zero.
import { readdirSync, readFileSync } from 'node:fs'

/** Returns the pids of a process and its children. */
export const familyOf = (root) =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid === root || (pid > 0 && numberIn(`${pid}/status`, /PPid:\s*(\d+)/) === root))

/**
 * Returns the proportional set size, so that pages shared between processes (as in PostgreSQL) count only once in a
 * sum.
 */
export const residentMb = (pid) => numberIn(`${pid}/smaps_rollup`, /Pss:\s*(\d+)/) / 1_024

export const busyMs = (pid) =>
  unlessEnded(() => readdirSync(`/proc/${pid}/task`), []).reduce(
    (sum, thread) => sum + numberIn(`${pid}/task/${thread}/schedstat`, /(\d+)/) / 1e6,
    0,
  )

const numberIn = (path, pattern) =>
  Number(pattern.exec(unlessEnded(() => readFileSync(`/proc/${path}`, 'utf8'), ''))?.[1] ?? 0)

function unlessEnded(read, otherwise) {
  try {
    return read()
  } catch (error) {
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return otherwise
    throw error
  }
}
