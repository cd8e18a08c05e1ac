// A monotonic clock that counts the time in which the machine was suspended. That of a process does so on macOS and Windows, but on
// Linux it stands still, and sessions, keys and locks would live on by as much as a laptop slept.

/** What such a clock is made of. */
interface Sources {
  /** Monotonic, ms; may stand still while the machine is suspended. */
  readonly now: () => number
  /** Ms since 1970. */
  readonly wallTime: () => number
  /** Ms since the machine was started, with those in which it slept; null if `now` counts them itself, or nobody does. */
  readonly uptime: () => number | null
}

/** If the wall clock gains more on the monotonic one between two readings, ms, it is worth asking how long the machine is up. */
const GAINED_MS = 1_000

/** The time since the start may be told in whole seconds. */
const ROUNDED_MS = 2_000

/**
 * Returns its `now`. A wall clock that was set is told from a sleep by the time since the machine was started, which is too coarse and
 * too dear to be read each time. Of both the smaller gain counts: a promise to a leader must not end too early.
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
      // The monotonic clock is read anew, and last: if the process halts between two readings that must not look like a sleep.
      const sleptNowMs = up === null ? 0 : Math.max(0, up - now() - upAheadMs)
      upAheadMs += sleptNowMs
      if (sleptNowMs > ROUNDED_MS) sleptMs += Math.min(gainedMs, sleptNowMs)
    }
    return awakeMs + sleptMs
  }
}

/** Of the machine, on Linux. */
export function linuxUptime(): number | null {
  const { process } = globalThis
  if (process?.platform !== 'linux') return null
  const seconds = process.getBuiltinModule?.('node:os')?.uptime() ?? uptimeByBinding(process)
  return seconds === undefined ? null : seconds * 1_000
}

/** Node.js 22.2 has no `getBuiltinModule`, and an import of `node:os` would keep this file out of browsers. `os.uptime` calls the same. */
function uptimeByBinding(process: object): number | undefined {
  try {
    return (process as { binding(name: 'os'): { getUptime(context: object): number | undefined } })
      .binding('os')
      .getUptime({})
  } catch {
    // Its permission model refuses every binding.
    return undefined
  }
}
