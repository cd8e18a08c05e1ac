// The size limit of the trace that the playground saves.
import { describe, expect, it } from 'vitest'
import { TraceRecorder } from '../../../playground/src/play/trace-recorder.js'

const END = { lineCount: 2, atMs: 7, violation: null }

function recorderOf(maxBytes: number): TraceRecorder {
  const recorder = new TraceRecorder(maxBytes)
  recorder.add('header', 0)
  recorder.add('“three bytes each”', 7)
  return recorder
}

describe('TraceRecorder', () => {
  it("the playground's recorder returns a file of up to the limit in bytes, counting its last line", () => {
    const { size } = recorderOf(1_000).fileOf(END)!
    const sizes = [size - 1, size, size + 1].map((maxBytes) => recorderOf(maxBytes).fileOf(END)?.size)
    expect(sizes).toEqual([undefined, size, size])
  })

  it("the playground's recorder still saves the beginning of a run that has outgrown the limit", async () => {
    const recorder = recorderOf(1_000)
    recorder.add('x'.repeat(1_000), 8)
    recorder.add('short', 9)
    expect(recorder.fullAtMs).toBe(8)
    expect(recorder.fileOf({ ...END, lineCount: 3 })).toBeNull()
    expect(await recorder.fileOf(END)!.text()).toMatch(/^header\n“three bytes each”\n{"number":3,.*"step":"end".*}\n$/)
  })
})
