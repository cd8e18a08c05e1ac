// Checks that testStateMachine calls a state machine as a node does: with versions that rise, through `beforePropose`
// and the codec, and with its `digest`.
import * as fc from 'fast-check'
import {
  type ApplyContext,
  combine,
  createStateMachine,
  type SnapshotContext,
  type SnapshotMeta,
  type PlainStateMachineOptions,
} from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { outcomeOf } from './disk-machines.js'
import { recordWarnings } from '../../../support/process-warnings.js'

const ALL_NODES = 'all nodes hold the same state'
const ANY_MOMENT = 'restoring a snapshot of any moment'
const NO_CLOCK = 'apply reads no clock'

const amount = fc.integer({ min: 1, max: 9 })
const outcome = (name: string, create: () => object, options: object = {}) =>
  outcomeOf(name, create as never, { command: amount, numRuns: 30, ...options })

interface Sum {
  total: number
}
type Options<Command> = Partial<PlainStateMachineOptions<Sum, Command, unknown>>

const sum =
  <Command = number>(options: Options<Command> = {}) =>
  () =>
    createStateMachine<Sum, Command, unknown>({
      initialState: { total: 0 },
      apply: (state, by) => (state.total += Number(by)),
      ...options,
    })

const clockIn = (faulty: number, version: number) =>
  sum({ version, apply: (state, by, context) => (state.total += context.version === faulty ? Date.now() : by) })

/** Version 2 counts its commands, and has a snapshot format with room for the count. */
class Counted {
  readonly version = 2
  lastVersion = 1
  total = 0
  count = 0
  apply(by: number, { version = 1 }: ApplyContext): number {
    this.lastVersion = version
    if (version >= 2) this.count += 1
    return (this.total += by)
  }
  snapshot({ version }: SnapshotContext): Uint8Array {
    return Buffer.from(JSON.stringify(version === 1 ? this.total : [this.total, this.count]))
  }
  async restore(chunks: AsyncIterable<Uint8Array>, { configuration }: SnapshotMeta): Promise<void> {
    const stored = JSON.parse(await text(chunks)) as never
    ;[this.total, this.count] = configuration.stateVersion === 2 ? (stored as [number, number]) : [stored, 0]
  }
}

describe('versions in testStateMachine', () => {
  it.each([
    [2, 2, 'version 2'],
    [1, 3, 'version 1 up to command 1, then version 3'],
    [2, 3, 'version 2 up to command 1, then version 3'],
  ])('testStateMachine finds Date.now() in version %i of %i, and names the version', async (faulty, newest, line) => {
    const found = await outcome(ALL_NODES, clockIn(faulty, newest))
    expect(found).toMatch(/^`apply` reads the wall clock/)
    expect(found).toContain(`: [1]\n  members support: ${line}\n`)
  })

  it('testStateMachine finds Date.now() in version 2 of a nested part', { tags: 'slow' }, async () => {
    const create = () => combine({ other: sum()(), shop: combine({ orders: clockIn(2, 2)() }) })
    const command = amount.map((by) => ({ part: 'shop', command: { part: 'orders', command: by } }))
    expect(await outcome(ALL_NODES, create, { command })).toMatch(/wall clock[^]+the newest version of each part/)
  })

  it('testStateMachine applies most commands at the newest version, and never lowers the version', {
    tags: 'slow',
  }, async () => {
    const logs: number[][] = []
    const create = () => {
      const log = logs[logs.push([]) - 1]!
      return sum({ version: 3, apply: (_, __, { version }) => void log.push(version!) })()
    }
    expect(await outcome(NO_CLOCK, create, { numRuns: 100 })).toBe('passed')
    for (const log of logs) expect(log).toEqual(log.toSorted())
    expect(logs.some((log) => new Set(log).size === 3)).toBe(true)
    expect(logs.flat().filter((version) => version === 3).length).toBeGreaterThan(logs.flat().length / 2)
  })

  it('testStateMachine accepts a state machine whose snapshot format follows the version', {
    tags: 'slow',
  }, async () => {
    await expect(
      testStateMachine(() => new Counted(), { command: amount, numRuns: 10, seed: 1 }),
    ).resolves.toBeUndefined()
  })

  it('testStateMachine finds a restore that cannot read the snapshots of version 1', async () => {
    class NewFormatOnly extends Counted {
      override restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta) {
        return super.restore(chunks, { ...meta, configuration: { ...meta.configuration, stateVersion: 2 } })
      }
    }
    expect(await outcome(ANY_MOMENT, () => new NewFormatOnly())).toMatch(/not iterable[^]+members support: version 1/)
  })

  it('testStateMachine takes snapshots between an upgrade and the next command', async () => {
    class ConvertsLate extends Counted {
      override snapshot(context: SnapshotContext) {
        return super.snapshot({ ...context, version: this.total === 0 ? context.version : this.lastVersion })
      }
    }
    const options = { digest: ({ total }: Counted) => total, numRuns: 100 }
    expect(await outcome(ANY_MOMENT, () => new ConvertsLate(), options)).toMatch(/not iterable[^]+then version 2/)
  })

  const wanting = (create: () => { state: Sum }, wanted: (total: number) => number) => () => {
    const machine = create()
    return Object.defineProperty(machine, 'wantedVersion', { get: () => wanted(machine.state.total) })
  }

  it('testStateMachine upgrades only once wantedVersion rises, and warns if it never does', async () => {
    const warnings = recordWarnings()
    const late = wanting(clockIn(2, 2), (total) => (total > 0 ? 2 : 1))
    expect(await outcome(NO_CLOCK, late)).toContain(': [1,1]\n')
    expect(
      await outcome(
        'version, if present',
        wanting(clockIn(2, 2), () => 1),
      ),
    ).toBe('passed')
    expect(warnings).toEqual([
      expect.stringMatching(/^version 2 may be untested, because `wantedVersion` stayed below/),
    ])
  })

  it('testStateMachine finds a wantedVersion that decreases, or that a restore loses', async () => {
    const falling = wanting(sum({ version: 2 }), (total) => (total > 0 ? 1 : 2))
    expect(await outcome(NO_CLOCK, falling)).toMatch(/^wantedVersion fell from 2 to 1 at command 1/)
    const forgetful = () => {
      const machine = Object.assign(sum({ version: 2 })(), { wantedVersion: 1 })
      const { apply } = machine
      return Object.assign(machine, {
        apply: (by: number, context: ApplyContext) => ((machine.wantedVersion = 2), apply(by, context)),
      })
    }
    expect(await outcome(ANY_MOMENT, forgetful, { numRuns: 100 })).toMatch(/`wantedVersion` is 1, it must be 2/)
  })

  it('testStateMachine warns if the newest version behaves like the one before, and only then', async () => {
    const warnings = recordWarnings()
    expect(await outcome('version, if present', () => new Counted())).toBe('passed')
    expect(await outcome('version, if present', sum({ version: 5 }))).toBe('passed')
    expect(warnings).toEqual([expect.stringMatching(/^version 5 behaved like version 4 .+ `context.version`/)])
  })
})

const refuse = (): never => {
  throw new Error('refused')
}

describe('beforePropose in testStateMachine', () => {
  it('testStateMachine applies what beforePropose returns, the same on every instance, and nothing that it refuses', {
    tags: 'slow',
  }, async () => {
    const create = sum<{ by: number; id?: number }>({
      beforePropose: (command) =>
        command.by > 5 ? refuse() : Object.assign(command, { by: -command.by, id: Math.random() }),
      apply: (state, { by, id }) => (by > 0 || by < -5 || id === undefined ? refuse() : (state.total += id)),
    })
    const command = fc.constantFrom({ by: 1 }, { by: 6 })
    await expect(testStateMachine(create, { command, numRuns: 5, seed: 1 })).resolves.toBeUndefined()
  })

  it('testStateMachine warns once about a part that refuses nearly every command', { tags: 'slow' }, async () => {
    const warnings = recordWarnings()
    const create = () => combine({ open: sum()(), closed: sum({ beforePropose: refuse })() })
    const command = fc.record({ part: fc.constantFrom('open' as const, 'closed' as const), command: amount })
    await testStateMachine(create, { command, numRuns: 3, seed: 1 })
    expect(warnings).toEqual([
      expect.stringMatching(/hardly tested the part 'closed', which refused (\d+) of \1 .+ 'refused'/),
    ])
  })

  it('testStateMachine finds a beforePropose that changes the state', async () => {
    const create = () => {
      const machine: { state: Sum } = sum({ beforePropose: (by) => ((machine.state.total += 10), by) })()
      return machine
    }
    expect(await outcome('it changes nothing', create)).toMatch(
      /^on the node that proposed .+ `state.total` is 11, it must be 1/,
    )
  })

  it('testStateMachine finds an apply that relies on a check of the state in beforePropose', async () => {
    const create = () => {
      const machine: { state: Sum } = sum({
        beforePropose: (by) => (machine.state.total > 0 ? refuse() : by),
        apply: (state, by) => (state.total > 0 ? refuse() : (state.total += by)),
      })()
      return machine
    }
    expect(await outcome('at an earlier state', create)).toMatch(
      /^apply threw .+ check it again[^]+"concurrent":\[1,1\]/,
    )
  })

  it('testStateMachine finds a beforePropose that returns nothing, and an addsData that throws', async () => {
    expect(await outcome(NO_CLOCK, sum({ beforePropose: () => {} }))).toMatch(/^beforePropose returned undefined for 1/)
    expect(await outcome(NO_CLOCK, sum({ addsData: refuse }))).toMatch(/^addsData threw 'refused' for 1/)
  })

  it("testStateMachine passes commands through the node's default codec, and warns about one that it refuses", {
    tags: 'slow',
  }, async () => {
    const warnings = recordWarnings()
    const needsKey = sum<object>({ apply: (_, command) => 'note' in command || refuse() })
    expect(await outcome(NO_CLOCK, needsKey, { command: fc.constant({ note: undefined }) })).toMatch(/^apply threw/)
    expect(await outcome(NO_CLOCK, sum(), { command: fc.constant(new Date(5)) })).toBe('passed')
    expect(warnings).toEqual([expect.stringMatching(/can't go into the log .+ give the `codec`/)])
  })
})

describe("a state machine's digest in testStateMachine", () => {
  const countsApplies = () => {
    let count = 0
    return sum({ apply: (state, by) => ((count += 1), (state.total += by)), digest: () => String(count) })()
  }

  it.each([ALL_NODES, ANY_MOMENT])(
    'testStateMachine finds a digest that a restore changes, in the case: %s',
    async (name) => {
      expect(await outcome(name, countsApplies)).toMatch(
        /`digest` (was '1' and is '0'|is '0', it must be '1'), although/,
      )
    },
  )

  it.each<[string, (state: Sum) => unknown, RegExp]>([
    ['returns a number', ({ total }) => total, /^digest returned a number/],
    ['is too long', () => 'x'.repeat(257), /^digest returned 257 characters/],
    ['throws', refuse, /^digest threw 'refused'/],
    ['changes the state', (state) => String(state.total++), /^after a digest .+ `state.total` is 1, it must be 0/],
  ])('testStateMachine finds a digest that %s', async (_, digest, message) => {
    expect(await outcome('returns a short string', sum({ digest: digest as never }))).toMatch(message)
  })

  it('testStateMachine warns about a digest that misses a field, and only about that', async () => {
    const warnings = recordWarnings()
    expect(await outcome('different states', sum({ digest: ({ total }) => String(total) }))).toBe('passed')
    expect(await outcome('different states', sum({ digest: () => 'same' }))).toBe('passed')
    expect(warnings).toEqual([expect.stringMatching(/digest 'same'.+ `state.total` is \d in one and \d in the other/)])
  })
})
