// Checks that testStateMachine compares a state machine with its previous release.
import * as fc from 'fast-check'
import { type ApplyContext, combine, createStateMachine, type SnapshotContext } from 'helios-raft'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { recordWarnings } from '../../../support/process-warnings.js'
import { outcomeOf } from './disk-machines.js'

const RESULTS = 'both releases give the same results'
const SNAPSHOTS = 'each release restores the snapshots'

const outcome = (name: string, create: () => object, options: object = {}) =>
  outcomeOf(name, create as never, { command: fc.constant(1), numRuns: 10, ...options })

class Sum {
  total = 0
  apply(by: number, _context: ApplyContext): number {
    return (this.total += by)
  }
  snapshot(_context: SnapshotContext): Uint8Array {
    return Buffer.from(String(this.total))
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.total = Number(await text(chunks))
  }
}

/** Version 2 doubles each amount, and has another snapshot format. */
class Doubled extends Sum {
  readonly version = 2
  readonly #fault: string
  constructor(fault = '') {
    super()
    this.#fault = fault
  }
  override apply(by: number, { version = 1 }: ApplyContext): number {
    return (this.total += version >= 2 || this.#fault === 'rule' ? 2 * by : by)
  }
  override snapshot({ version }: SnapshotContext): Uint8Array {
    return Buffer.from(JSON.stringify(version === 1 && this.#fault !== 'write' ? this.total : [this.total]))
  }
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const stored = JSON.parse(await text(chunks)) as number | [number]
    this.total = typeof stored !== 'number' ? stored[0] : this.#fault === 'read' ? 0 : stored
  }
}

describe('the option `previous`', () => {
  const previous = () => new Sum()

  it.each([RESULTS, SNAPSHOTS])('a release that keeps the old rule and format passes "%s"', async (name) => {
    expect(await outcome(name, () => new Doubled(), { previous })).toBe('passed')
  })

  it.each([
    ['rule', RESULTS, 'at version 1, the result of 1 is 2, it must be 1, as in the previous release'],
    ['write', SNAPSHOTS, 'must write the old format'],
    ['read', SNAPSHOTS, 'must read the old format'],
  ])('testStateMachine finds the fault "%s" by comparing releases', async (fault, name, message) => {
    expect(await outcome(name, () => new Doubled(fault), { previous })).toContain(message)
  })

  it('testStateMachine finds a new rule that changes the state too early, although no result shows it', async () => {
    const fees = (version: number, fee: number) => () =>
      createStateMachine({ version, initialState: { fees: 0 }, apply: (state) => void (state.fees += fee) })
    expect(await outcome(SNAPSHOTS, fees(2, 5), { previous: fees(1, 3) })).toMatch(/if this release applies the log/)
  })
})

describe('the option `previous` with `combine`', () => {
  /** Version 3 triples each amount. */
  const tripled = (since: number) => () =>
    combine({
      sum: Object.assign(new Doubled(), {
        version: 3,
        apply(this: Sum, by: number, { version = 1 }: ApplyContext): number {
          return (this.total += (version >= since ? 3 : version) * by)
        },
      }),
      added: new Sum(),
    })
  const command = fc.record({ part: fc.constantFrom('sum', 'added'), command: fc.constant(1) })
  const options = { command, previous: () => combine({ sum: new Doubled() }) }

  it.each([RESULTS, SNAPSHOTS])('a release with a new version and a new part passes "%s"', async (name) => {
    expect(await outcome(name, tripled(3), options)).toBe('passed')
  })

  it("testStateMachine finds a part's new rule that applies at the previous release's version of that part", async () => {
    expect(await outcome(RESULTS, tripled(2), options)).toContain("{ part: 'sum', command: 1 } is 3, it must be 2")
  })

  it.each([RESULTS, SNAPSHOTS])('a release that adopts the previous state machine passes "%s"', async (name) => {
    const create = () => combine({ sum: new Sum(), added: new Sum() }, { adopt: 'sum' })
    expect(await outcome(name, create, { command, previous: () => new Sum() })).toBe('passed')
  })
})

describe('the option `previous` with a release that throws', { tags: 'slow' }, () => {
  const refusing =
    (refused: readonly number[], version = 1) =>
    () =>
      createStateMachine({
        version,
        initialState: { count: 0 },
        apply(state, amount: number) {
          if (refused.includes(amount)) return 'invalid'
          state.count += 1
          if (amount === 0) throw new Error('no amount')
          return state.count
        },
      })
  const options = { command: fc.nat(2), previous: refusing([]) }

  it('a fix that changes only the command that threw passes with a warning', async () => {
    const warnings = recordWarnings()
    for (const name of [RESULTS, SNAPSHOTS]) expect(await outcome(name, refusing([0]), options)).toBe('passed')
    expect(warnings).toEqual([expect.stringContaining('in the previous release, apply threw for 0')])
  })

  it('a fix that also refuses a command that used to work fails', async () => {
    expect(await outcome(RESULTS, refusing([0, 2]), options)).toContain("the result of 2 is 'invalid', it must be 1")
  })

  it('a new version fails if it proposes a command that stops the previous release', async () => {
    expect(await outcome(RESULTS, refusing([0], 2), options)).toMatch(/threw for 0.+`sinceVersion`/)
  })
})
