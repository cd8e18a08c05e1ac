// `sinceVersion` keeps a command out of the log until the version that introduced it is in force.
import { describe, expect, it } from 'vitest'
import { LevelState } from '../../../src/abstract-level/index.js'
import { combine, createStateMachine, sinceVersion } from '../../../src/index.js'

type Command = { readonly type: 'sell' } | { readonly type: 'refund' }

class Till extends LevelState<Command, void> {
  readonly version = 2
  protected override validate = sinceVersion<Command>({ refund: 2 })
  protected override execute(): void {}
}

const createTill = () =>
  createStateMachine({
    initialState: {},
    version: 2,
    beforePropose: sinceVersion({ refund: 2 }),
    apply: (_state, command: Command) => command.type,
  })

describe('sinceVersion', () => {
  it.each([
    ['createStateMachine', createTill()],
    ['a LevelState', new Till()],
    ['a function of the command', { beforePropose: sinceVersion<Command>(({ type }) => (type === 'refund' ? 2 : 1)) }],
  ])('sinceVersion with %s refuses only the new command, and only before its version', (_name, machine) => {
    expect(machine.beforePropose?.({ type: 'sell' }, { version: 1 })).toEqual({ type: 'sell' })
    expect(machine.beforePropose?.({ type: 'refund' }, { version: 2 })).toEqual({ type: 'refund' })
    expect(() => machine.beforePropose?.({ type: 'refund' }, { version: 1 })).toThrow(
      expect.objectContaining({
        code: 'RAFT_VERSION',
        retryable: true,
        message: expect.stringContaining("the command 'refund' exists since version 2, and version 1 is in force"),
      }),
    )
  })

  it.each([null, 5, { type: 'constructor' }])(
    'sinceVersion accepts the unlisted command %j at version 1',
    (command) => {
      expect(sinceVersion({ refund: 2 })(command, { version: 1 })).toBe(command)
    },
  )

  it("a part's new command is refused under the part's name, and can be the command that activates its version", () => {
    const machine = combine({ till: createTill() })
    const refund = { part: 'till', command: { type: 'refund' } } as const
    void machine.apply({ part: 'till', command: { type: 'sell' } }, { index: 1, term: 1, timestamp: 0, version: 2 })
    expect(() => machine.beforePropose?.(refund, { version: 2 })).toThrow(/^part 'till': the command 'refund'/)
    expect(machine.beforePropose?.(refund, { version: 3 })).toEqual({ ...refund, versions: { till: 2 } })
  })

  it('sinceVersion rejects a version that is not a whole number from 1, and a misspelled type does not compile', () => {
    expect(() => sinceVersion({ refund: 1.5 })).toThrow('has the version 1.5')
    expect(() => sinceVersion(() => undefined as never)('x', { version: 1 })).toThrow('has the version undefined')
    expect(() => sinceVersion(2 as never)).toThrow('such as { refund: 2 }')
    // @ts-expect-error -- no command has this type
    sinceVersion<Command>({ refnud: 2 })
  })
})
