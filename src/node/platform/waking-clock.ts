// A monotonic clock that counts the time in which the machine was suspended. A process's own clock does so on macOS and Windows, but on
// Linux it stops, so sessions, keys and locks would outlive their TTL by as long as a laptop slept.

/** The time sources of `wakingClock`. */
interface Sources {
  /** Monotonic, in ms; may stop while the machine is suspended. */
  readonly now: () => number
  /** Wall clock, in ms since the Unix epoch. */
  readonly wallTime: () => number
  /** Ms since the machine was started, including sleep; null if `now` already includes sleep, or no source does. */
  readonly uptime: () => number | null
}

/** Forward jump of the wall clock relative to the monotonic clock that triggers an uptime check, in ms. */
const GAINED_MS = 1_000

/** Tolerance for uptime readings, which may be rounded to whole seconds. */
const ROUNDED_MS = 2_000

/**
 * Returns a `now` function that includes sleep time. Uptime distinguishes a sleep from a wall clock adjustment, but is
 * too coarse and too expensive to read every time. The smaller of the two jumps is used, so that a lease promised to a
 * leader never ends early.
 */
export function wakingClock({ now, wallTime, uptime }: Sources): () => number {
  let sleptMs = 0
  let wallAheadMs = wallTime() - now()
  let upAheadMs = (uptime() ?? 0) - now()
  return () => {
    const awakeMs = now()
    const gainedMs = wallTime() - awakeMs - wallAheadMs
    wallAheadMs += gainedMs
    if (gainedMs > GAINED_MS) {
      const up = uptime()
      // Read the monotonic clock again, after the uptime, so that a process pause between the two readings doesn't look
      // like a sleep.
      const sleptNowMs = up === null ? 0 : Math.max(0, up - now() - upAheadMs)
      upAheadMs += sleptNowMs
      // Whole milliseconds keep the time exact under fake timers, whose frozen clock can look like a sleep.
      if (sleptNowMs > ROUNDED_MS) sleptMs += Math.floor(Math.min(gainedMs, sleptNowMs))
    }
    return awakeMs + sleptMs
  }
}

/** The machine's uptime on Linux. */
export function linuxUptime(): number | null {
  const { process } = globalThis
  if (process?.platform !== 'linux') return null
  const seconds = process.getBuiltinModule?.('node:os')?.uptime() ?? uptimeByBinding(process)
  return seconds === undefined ? null : seconds * 1_000
}

/** Node.js 22.2 has no `getBuiltinModule`, and an import of `node:os` would keep this file out of browsers. `os.uptime` calls the same binding. */
function uptimeByBinding(process: object): number | undefined {
  try {
    return (process as { binding(name: 'os'): { getUptime(context: object): number | undefined } })
      .binding('os')
      .getUptime({})
  } catch {
    // Node's permission model refuses every binding.
    return undefined
  }
}
