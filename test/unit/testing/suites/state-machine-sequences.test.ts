// Checks that testStateMachine reaches faults that need a sequence of commands, and names their real cause.
import fc from 'fast-check'
import { combine, createStateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Bank, outcomeOf, payment } from './disk-machines.js'

const outcome = (name: string, create: () => object) =>
  outcomeOf(name, create as never, { command: fc.constant(1), numRuns: 10 })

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
    ['a result does not change', (items: number[]) => ({ items }), 'the result of command 20 was'],
  ])('the case "%s" finds a fault that needs 20 commands', async (name, rule, message) => {
    expect(await outcome(name, late(rule))).toContain(message)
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

describe('combined state machines', () => {
  it('testStateMachine blames the part in memory, not `commit`, if that part reads one with a custom disk', async () => {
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
