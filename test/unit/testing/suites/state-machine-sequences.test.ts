// Checks that testStateMachine reaches faults that need a sequence of commands, and names their real cause.
import { hostname } from 'node:os'
import * as fc from 'fast-check'
import { combine, createStateMachine } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Bank, outcomeOf, payment } from './disk-machines.js'

const outcome = (name: string, create: () => object) =>
  outcomeOf(name, create as never, { command: fc.constant(1), numRuns: 10 })

/** A class, because plain data would be copied. */
class View {}

describe('long logs', () => {
  const late =
    (rule: (items: number[]) => unknown, count = 20) =>
    () =>
      createStateMachine({
        initialState: { items: [] as number[] },
        beforePropose: (item: number) => item,
        apply: ({ items }, item: number) => (items.push(item) < count ? null : rule(items)),
      })

  it.each([
    ['apply reads no clock', () => Date.now(), 'apply read '],
    [
      'a result does not change',
      (items: number[]) => Object.assign(new View(), { items }),
      'the result of command 20 was',
    ],
  ])('the case "%s" finds a fault that needs 20 commands', { tags: 'slow' }, async (name, rule, message) => {
    expect(await outcome(name, late(rule))).toContain(message)
  })

  it('testStateMachine finds and shrinks a new rule that fails on a large state of the old version', {
    tags: 'slow',
  }, async () => {
    const create = () =>
      createStateMachine({
        version: 2,
        initialState: { oldCount: 0 },
        apply(state, _command, { version }) {
          if (version === 1) state.oldCount += 1
          else if (state.oldCount >= 10) throw new Error('not converted')
        },
      })
    const found = await outcomeOf('a snapshot of any moment', create as never, { command: fc.constant(1) })
    expect(found).toMatch(/not converted[^]+version 1 up to command 10, then version 2/)
  })

  it('testStateMachine does not blame concurrency for an error that also occurs without it', async () => {
    const create = late(() => {
      throw new Error('broken')
    }, 2)
    const found = await outcome('apply takes the commands that it accepted', create)
    expect(found).toContain("apply threw 'broken'")
    expect(found).not.toContain('It was accepted')
  })
})

/** This machine's own time zone or locale might equal that of the machine that testStateMachine mimics. */
function pinZoneAndLocale(): void {
  vi.stubEnv('TZ', 'UTC')
  const compare = vi.spyOn(String.prototype, 'localeCompare')
  compare.mockImplementation(function (this: string, other, locale = 'en') {
    return new Intl.Collator(locale).compare(this, other)
  })
  onTestFinished(() => {
    compare.mockRestore()
    vi.unstubAllEnvs()
  })
}

describe('differences between nodes', () => {
  const ALL_NODES = 'all nodes hold the same state'
  const returning = (resultAt: (timestamp: number) => unknown) => () =>
    createStateMachine({ initialState: {}, apply: (_state, _command, { timestamp }) => resultAt(timestamp) })

  it.each<[string, (timestamp: number) => unknown]>([
    ['the wall clock (new Date())', () => new Date().getUTCFullYear()],
    ['the time zone (getHours)', (timestamp) => new Date(timestamp).getHours()],
    ['the default locale (localeCompare)', () => 'ä'.localeCompare('z')],
    ['the host name (os.hostname)', () => hostname()],
  ])('testStateMachine names %s if a result depends on it', async (source, resultAt) => {
    pinZoneAndLocale()
    expect(await outcome(ALL_NODES, returning(resultAt))).toContain(`\`apply\` reads ${source}`)
    expect(process.env.TZ).toBe('UTC')
  })

  it('testStateMachine accepts local time and an explicit locale if every machine gets the same results', {
    tags: 'slow',
  }, async () => {
    const create = returning(() => [new Date(2024, 1, 29).getDay(), 'ä'.localeCompare('z', 'en')])
    expect([await outcome(ALL_NODES, create), await outcome('apply reads no clock', create)]).toEqual([
      'passed',
      'passed',
    ])
  })

  it('testStateMachine reports an apply that changes the state after it has returned', async () => {
    const create = () =>
      createStateMachine({
        initialState: { count: 0 },
        apply(state) {
          queueMicrotask(() => void state.count++)
          return state.count
        },
      })
    expect(await outcome(ALL_NODES, create)).toContain('an `await` is missing')
  })

  it('testStateMachine reaches a fault that needs a day of log time, and reports the time between commands', {
    tags: 'slow',
  }, async () => {
    const create = () =>
      createStateMachine({
        initialState: { first: 0 },
        apply(state, _command, { timestamp }) {
          if (timestamp - (state.first ||= timestamp) > 86_400_000) throw new Error('expired')
        },
      })
    const found = await outcomeOf(ALL_NODES, create as never, { command: fc.constant(1) })
    expect(found).toMatch(/threw 'expired'[^]+log time between commands: 25200000 ms/)
  })
})

describe('combined state machines', () => {
  it('testStateMachine blames the part in memory, not `commit`, if that part reads one with a custom disk', {
    tags: 'slow',
  }, async () => {
    const create = () => {
      const bank = new Bank()
      const audit = createStateMachine({
        initialState: { seen: [] as string[] },
        apply: ({ seen }) => seen.push(String(bank.balances())),
      })
      return combine({ bank, audit })
    }
    const command = fc.record({ part: fc.constantFrom('bank', 'audit'), command: payment })
    const found = await outcomeOf('reopening shows the last commit', create as never, { command })
    expect(found).toContain('must not read a part with a custom `disk`')
    expect(found).not.toContain('`commit` must store')
  })
})
