// Measures the longest turn of this process's event loop, during which no timer and no socket is served.
import { monitorEventLoopDelay } from 'node:perf_hooks'

/** Sampling interval of the event loop monitor, in ms. */
const RESOLUTION_MS = 1

/** Starts monitoring. The returned function stops it, and returns the longest stall in ms. */
export function watchStalls(): () => number {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS })
  delay.enable()
  return () => {
    delay.disable()
    return Math.max(0, delay.max / 1e6 - RESOLUTION_MS)
  }
}
