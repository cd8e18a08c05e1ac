// What Linux says about processes. A process may end while it is read, and then counts as nothing.
import { readdirSync, readFileSync } from 'node:fs'

/** The process and its children. */
export const familyOf = (root) =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid === root || (pid > 0 && numberIn(`${pid}/status`, /PPid:\s*(\d+)/) === root))

/** A page that several processes share, as those of PostgreSQL do, counts once in their sum. */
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
