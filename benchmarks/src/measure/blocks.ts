// Measures the longest block of this process's event loop, by the clock and in the main thread's CPU time. Other
// programs hardly affect the latter.

const TICK_MS = 2

/** What happened in one period. */
export interface Blocks {
  readonly blockMs: number
  readonly blockCpuMs: number
  /** The length of the period. */
  readonly ms: number
  readonly cpuMs: number
}

/** Returns the CPU time of the calling thread, in ms. */
export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

/** Begins a period. The returned function ends it. */
export function watchBlocks(): () => Blocks {
  const began = { ms: performance.now(), cpuMs: threadCpuMs() }
  let last = began
  let blockMs = 0
  let blockCpuMs = 0
  const tick = (): void => {
    const now = { ms: performance.now(), cpuMs: threadCpuMs() }
    blockMs = Math.max(blockMs, now.ms - last.ms)
    blockCpuMs = Math.max(blockCpuMs, now.cpuMs - last.cpuMs)
    last = now
  }
  const timer = setInterval(tick, TICK_MS)
  return () => {
    clearInterval(timer)
    tick()
    return { blockMs, blockCpuMs, ms: last.ms - began.ms, cpuMs: last.cpuMs - began.cpuMs }
  }
}
