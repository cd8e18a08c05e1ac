// A stalled terminal never blocks the process, and dropped lines are always reported.
import { describe, expect, it } from 'vitest'
import { lineWriter } from '../../src/log/line-writer.js'

/** A stream whose other end the test reads. */
class Output {
  waiting: string[] = []
  #onDrain: (() => void)[] = []

  get writableLength(): number {
    return this.waiting.reduce((sum, text) => sum + text.length, 0)
  }

  write(text: string): void {
    this.waiting.push(text)
  }

  once(_: 'drain', listener: () => void): void {
    this.#onDrain.push(listener)
  }

  /** Consumes all buffered output. */
  drain(): readonly string[] {
    const taken = this.waiting
    this.waiting = []
    for (const listener of this.#onDrain.splice(0)) listener()
    return taken
  }
}

const LINE = `${'x'.repeat(1023)}\n`

describe('lineWriter', () => {
  it('while its output is stalled, the logger buffers lines, drops ordinary lines before dropping warnings, and reports how many were dropped', () => {
    const output = new Output()
    const write = lineWriter(output, ({ lines, warnings }) => `left ${lines}, ${warnings} of them warnings\n`)
    for (let line = 0; line < 300; line++) write(LINE, false)
    write('a warning\n', true)
    expect(output.waiting).toHaveLength(258)
    for (let line = 0; line < 2_000; line++) write(LINE, true)
    expect(output.writableLength).toBeLessThan(1_100_000)
    const kept = output.drain()
    expect(kept[256]).toBe('left 44, 0 of them warnings\n')
    expect(kept[257]).toBe('a warning\n')
    const lost = 300 + 1 + 2_000 - (kept.length - 1) - 44
    expect(output.drain()).toEqual([`left ${lost}, ${lost} of them warnings\n`])
    write('on it goes\n', false)
    expect(output.drain()).toEqual(['on it goes\n'])
  })
})
