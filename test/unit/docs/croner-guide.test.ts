// Runs the croner example of examples/guides with the real croner on fake timers. The key must be the same however
// late the timer fires.
import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { Cron } from 'croner'
import { afterEach, expect, it, vi } from 'vitest'

const example = readFileSync(new URL('../../../examples/guides/cron/croner.mjs', import.meta.url), 'utf8')
const DUE_AT = Date.parse('2030-01-01T12:00:00.000Z')

afterEach(() => void vi.useRealTimers())

it.each([0, 1, 999, 1_400, 59_999])(
  "the croner example builds a run's deduplication key from the scheduled time, even if the timer fires %i ms late",
  async (lateMs) => {
    const [, program = ''] = /^(new Cron\(.*)/ms.exec(example) ?? []
    const keys: string[] = []
    const cluster = { once: (key: string) => void keys.push(key) }
    vi.useFakeTimers({ now: DUE_AT - 100 })
    runInNewContext(program.replace("'* * * * * *'", "'* * * * *'"), { Cron, Date, cluster })
    vi.setSystemTime(Date.now() + lateMs)
    await vi.advanceTimersByTimeAsync(100)
    expect(keys).toEqual(['billing 2030-01-01T12:00:00.000Z'])
  },
)
