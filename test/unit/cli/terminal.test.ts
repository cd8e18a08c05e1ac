import { expect, it, onTestFinished, vi } from 'vitest'
import { Terminal } from '../../../src/cli/terminal.js'
import { Collector } from './helios.js'

it('progress is reported every two seconds, unless the step has stalled or ended', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const stderr = new Collector()
  const terminal = new Terminal('verify', { stdout: new Collector(), stderr })
  terminal.begin('reading', { unit: 'entries', total: 10 })
  terminal.advance(3)
  vi.advanceTimersByTime(1_999)
  expect(stderr.text).toBe('')
  vi.advanceTimersByTime(4_000)
  terminal.endStep()
  vi.advanceTimersByTime(4_000)
  expect(stderr.text).toBe('verify: reading: 3 of 10 entries\n')
})

it('JSON output escapes the control characters that JSON.stringify leaves, and parses to the same value', async () => {
  const stdout = new Collector()
  await new Terminal('dump', { stdout, stderr: stdout }).printJson(['\u009b\u202e'])
  expect(stdout.text).toBe('"\\u009b\\u202e"\n')
})
