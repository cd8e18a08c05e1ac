// A runtime whose inspector can't show private fields must not break a state machine test.
import { expect, it, vi } from 'vitest'
import { privateFieldsOf } from '../../../../src/testing/states/private-fields.js'

class Secretive {
  readonly #count = 3
  read = (): number => this.#count
}

type Answer = (error: Error | null, result: unknown) => void

/** Mimics the inspectors of Bun, which rejects the call, and Deno, which responds asynchronously. */
const SESSIONS: Readonly<Record<string, (answer: Answer) => void>> = {
  refuses: (answer) => answer(new Error("'Runtime.evaluate' wasn't found"), null),
  'answers too late': (answer) => queueMicrotask(() => answer(new Error('Session was closed'), null)),
}

it('privateFieldsOf returns the private fields of an object', () => {
  expect(privateFieldsOf(new Secretive())).toEqual([['#count', 3]])
})

it.each(Object.keys(SESSIONS))(
  "privateFieldsOf returns an empty list of an object's #private fields if the Node.js inspector %s",
  async (how) => {
    class Session {
      connect(): void {}
      disconnect(): void {}
      post = (_method: string, _parameters: object, answer: Answer): void => SESSIONS[how]?.(answer)
    }
    const spy = vi.spyOn(process, 'getBuiltinModule').mockReturnValue({ Session } as never)
    try {
      expect(privateFieldsOf(new Secretive())).toEqual([])
      await Promise.resolve()
    } finally {
      spy.mockRestore()
    }
  },
)
