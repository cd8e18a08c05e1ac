// Samples the anonymous memory of another process: its heap, buffers and native allocations. RSS would also count the
// files that LevelDB maps, which the kernel can evict at any time. Sampling from outside continues while the process is
// busy. Linux only.
import { readFileSync } from 'node:fs'

export const SAMPLE_MS = 10

export class AnonymousMemory implements Disposable {
  readonly #file: string
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS).unref()
  #peakBytes = 0

  constructor(pid: number) {
    this.#file = `/proc/${pid}/status`
  }

  /** Returns the peak anonymous memory since the previous call, in bytes, and begins a new period. */
  take(): number {
    this.#sample()
    const peak = this.#peakBytes
    this.#peakBytes = 0
    return peak
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }

  #sample(): void {
    try {
      const kibibytes = /^RssAnon:\s*(\d+) kB$/m.exec(readFileSync(this.#file, 'utf8'))?.[1] ?? 0
      this.#peakBytes = Math.max(this.#peakBytes, Number(kibibytes) * 1024)
    } catch {
      // The sampled process has exited. The IPC calls to that process report the failure.
    }
  }
}
