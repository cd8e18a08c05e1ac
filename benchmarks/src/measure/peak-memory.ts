// Samples the memory of this process and keeps the highest values. It never forces a garbage collection, so the peaks
// include garbage that V8 hasn't collected yet, as they do in production.

export const SAMPLE_MS = 5

/** The peak memory use in a period, in bytes. The two peaks may be from different moments. */
export interface Peak {
  /** The used V8 heap plus external memory, which includes all buffers. */
  readonly heapAndExternal: number
  readonly rss: number
}

export class PeakMemory {
  #peak: Peak = { heapAndExternal: 0, rss: 0 }

  constructor() {
    setInterval(() => this.#sample(), SAMPLE_MS).unref()
  }

  /** Returns the peak memory use since the previous call, and begins a new period. */
  take(): Peak {
    this.#sample()
    const peak = this.#peak
    this.#peak = { heapAndExternal: 0, rss: 0 }
    return peak
  }

  #sample(): void {
    const { heapUsed, external, rss } = process.memoryUsage()
    this.#peak = {
      heapAndExternal: Math.max(this.#peak.heapAndExternal, heapUsed + external),
      rss: Math.max(this.#peak.rss, rss),
    }
  }
}
