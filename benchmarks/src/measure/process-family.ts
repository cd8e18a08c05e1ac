// Reads the CPU time and memory of processes together with their children, because PostgreSQL forks for each connection
// and Redis forks to rewrite its log. Linux only. A process that exits while being read counts as zero.
import { readdirSync, readFileSync } from 'node:fs'
import { TICK_US } from './processes.js'

/** Returns the ids of the processes in `roots` and of their children. */
export function familyOf(roots: readonly number[]): readonly number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => roots.includes(pid) || (pid > 0 && roots.includes(numberIn(`${pid}/status`, /PPid:\s*(\d+)/))))
}

/** Returns the proportional set size in MB, in which pages that the processes share count only once. */
export function residentMb(roots: readonly number[]): number {
  return sum(familyOf(roots).map((pid) => numberIn(`${pid}/smaps_rollup`, /Pss:\s*(\d+)/))) / 1_024
}

/** Resolves with the result of `work`, and the CPU time that the processes used meanwhile. */
export async function withCpuTime<T>(
  roots: readonly number[],
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly cpuUs: number }> {
  const before = sum(familyOf(roots).map(cpuUsOf))
  const result = await work()
  return { result, cpuUs: sum(familyOf(roots).map(cpuUsOf)) - before }
}

/**
 * Returns a process's CPU time in µs. It comes from each thread's schedstat file, because the clock ticks in
 * /proc/PID/stat are too coarse for an idle process. Those ticks are used only for children that have exited.
 */
function cpuUsOf(pid: number): number {
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`), [])
  const ownNs = sum(threads.map((thread) => numberIn(`${pid}/task/${thread}/schedstat`, /(\d+)/)))
  const stat = textOf(`${pid}/stat`)
  // The children's times, cutime and cstime, are fields 16 and 17 in proc(5). Split after field 2, the name in
  // parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return ownNs / 1_000 + sum(fields.slice(13, 15).map(Number)) * TICK_US
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
const textOf = (path: string): string => unlessEnded(() => readFileSync(`/proc/${path}`, 'utf8'), '')
const numberIn = (path: string, pattern: RegExp): number => Number(pattern.exec(textOf(path))?.[1] ?? 0)

/** Returns `otherwise` if `act` fails because its process has exited. */
export function unlessEnded<T>(act: () => T, otherwise: T): T {
  try {
    return act()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return otherwise
    throw error
  }
}
