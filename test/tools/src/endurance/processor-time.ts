// Reads the processor time of processes and of the whole machine from Linux's /proc.
import { readFile } from 'node:fs/promises'

/** The unit of the times in /proc. */
const TICK_MS = 10

/** Times since the machine started, summed over its processors. */
export interface MachineTimes {
  readonly totalMs: number
  readonly idleMs: number
}

/** Returns the processor time of a process, and of its children that have exited. */
export async function processorMsOf(pid: number): Promise<number> {
  const text = await readFile(`/proc/${pid}/stat`, 'latin1')
  // Fields 14 to 17 of proc(5). The second field is the program's name in parentheses, which may contain spaces.
  const ticks = text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 15)
  return ticks.reduce((sum, count) => sum + Number(count) * TICK_MS, 0)
}

export async function machineTimes(): Promise<MachineTimes> {
  // The first line has user, nice, system, idle, iowait, irq, softirq and steal. Steal is the load of other guests.
  const ticks = (await readFile('/proc/stat', 'latin1')).split(/\s+/, 9).slice(1).map(Number)
  const msOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count * TICK_MS, 0)
  return { totalMs: msOf(ticks), idleMs: msOf(ticks.slice(3, 5)) }
}

/**
 * Returns the share of the machine that other programs used between two readings. The run's own time doesn't count, or
 * a growing cost would raise its own limit.
 */
export function otherLoadOf({ before, after }: Record<'before' | 'after', MachineTimes>, ownMs: number): number {
  const totalMs = after.totalMs - before.totalMs
  const otherMs = totalMs - (after.idleMs - before.idleMs) - ownMs
  return otherMs > 0 ? otherMs / totalMs : 0
}
