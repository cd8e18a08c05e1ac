// Reads the kernel's per-process counters from /proc: CPU time, and read and write system calls. This adds no overhead
// to the measured processes. Linux only.
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'

/** Linux counts in hundredths of a second, whatever the kernel's own tick is. */
export const TICK_US = 10_000

/** Cumulative resource usage of a set of processes. A field is null if the kernel doesn't provide it. */
export interface ProcessUsage {
  readonly cpuUs: number | null
  /** System calls that read or write files and sockets. */
  readonly readsAndWrites: number | null
}

/** Returns the total usage, including all threads and exited children. If a process has exited, the values are null. */
export function readUsage(pids: readonly number[]): ProcessUsage {
  return {
    cpuUs: sum(pids, 'stat', (text) => parseStat(text) * TICK_US),
    readsAndWrites: sum(pids, 'io', parseIo),
  }
}

/** Returns the CPU time of the main JavaScript thread only. */
export function readMainThreadUsage(pid: number): ProcessUsage {
  return { cpuUs: sum([pid], `task/${pid}/stat`, (text) => parseStat(text) * TICK_US), readsAndWrites: null }
}

/** Describes how many of the machine's processors a cluster kept busy. */
export function busyText(servers: number, processors: number): string {
  const ours = servers === 1 ? 'our server keeps' : `our ${servers} servers keep`
  return `${ours} ${processors.toFixed(1)} of ${availableParallelism()} processors busy`
}

/** Returns the usage per operation between two samples. */
export function usagePerOperation(operations: number, before: ProcessUsage, after: ProcessUsage): ProcessUsage {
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

/**
 * Returns the CPU time in hundredths of a second. The program name in `stat` is in parentheses, and may itself contain
 * parentheses.
 */
export function parseStat(text: string): number {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  // utime, stime, cutime and cstime are the fields 14 to 17 of proc(5); `fields` begins with the third.
  return fields.slice(11, 15).reduce((total, field) => total + Number(field), 0)
}

export function parseIo(text: string): number {
  return [...text.matchAll(/^sysc[rw]: (\d+)$/gm)].reduce((total, [, count]) => total + Number(count), 0)
}

/** Returns the CPU time that this process has used so far, in µs, on any platform. */
export function ownCpuUs(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}
