// What the kernel counts for processes: their processor time, and the system calls by which they read and write. Counting
// costs the processes nothing. Only Linux has these files.
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'

/** Linux counts in hundredths of a second, whatever the kernel's own tick is. */
const TICK_US = 10_000

/** What processes have used since they began; null where the kernel doesn't tell. */
export interface Used {
  readonly cpuUs: number | null
  /** System calls that read or write files and sockets. */
  readonly readsAndWrites: number | null
}

/** Of all threads, and of children that have ended. A process that has ended counts as unknown. */
export function usedBy(pids: readonly number[]): Used {
  return {
    cpuUs: sum(pids, 'stat', (text) => parseStat(text) * TICK_US),
    readsAndWrites: sum(pids, 'io', parseIo),
  }
}

/** Only the processor time of the thread that runs JavaScript. */
export function usedByMainThread(pid: number): Used {
  return { cpuUs: sum([pid], `task/${pid}/stat`, (text) => parseStat(text) * TICK_US), readsAndWrites: null }
}

/** How much of the machine the processes of a cluster kept busy, in words. */
export function busyText(servers: number, processors: number): string {
  const ours = servers === 1 ? 'our server keeps' : `our ${servers} servers keep`
  return `${ours} ${processors.toFixed(1)} of ${availableParallelism()} processors busy`
}

/** What was used between the two, for each of that many operations. */
export function usedFor(operations: number, before: Used, after: Used): Used {
  const each = (from: number | null, to: number | null) =>
    from === null || to === null ? null : (to - from) / operations
  return {
    cpuUs: each(before.cpuUs, after.cpuUs),
    readsAndWrites: each(before.readsAndWrites, after.readsAndWrites),
  }
}

function sum(pids: readonly number[], file: string, parse: (text: string) => number): number | null {
  try {
    return pids.reduce((total, pid) => total + parse(readFileSync(`/proc/${pid}/${file}`, 'utf8')), 0)
  } catch {
    return null
  }
}

/** Hundredths of a second. The name of the program is in brackets, and may itself contain brackets. */
export function parseStat(text: string): number {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  // utime, stime, cutime and cstime are the fields 14 to 17 of proc(5); `fields` begins with the third.
  return fields.slice(11, 15).reduce((total, field) => total + Number(field), 0)
}

export function parseIo(text: string): number {
  return [...text.matchAll(/^sysc[rw]: (\d+)$/gm)].reduce((total, [, count]) => total + Number(count), 0)
}
