// What remains of a thrown value, and the limit on its text.
import { describe, expect, it } from 'vitest'
import { encodeError, MAX_ERROR_BYTES, reviveError } from '../../../../src/transactions/values/error-text.js'

const roundTrip = (thrown: unknown) => reviveError(JSON.parse(encodeError(thrown)))

describe('the text of an error', () => {
  it('it is written and read as it was first defined', () => {
    const text = '["Refused","no","at x",{"cents":[8,"5"]}]'
    const parts = { name: 'Refused', message: 'no', stack: 'at x' }
    expect(encodeError({ ...parts, cents: 5n })).toBe(text)
    expect(reviveError(JSON.parse(text))).toEqual({ ...parts, fields: { cents: 5n } })
  })

  it('hidden and inherited fields remain, because libraries keep theirs that way', () => {
    class NotFound extends Error {}
    Object.assign(NotFound.prototype, { status: 404 })
    const error = Object.defineProperty(new NotFound('no'), 'issues', { value: [{ path: ['id'] }] })
    expect(roundTrip(error).fields).toEqual({ status: 404, issues: [{ path: ['id'] }] })
  })

  it("a DOMException keeps its code, but not its class's constants", () => {
    expect(roundTrip(new DOMException('no', 'DataCloneError')).fields).toEqual({ code: 25 })
  })

  it("the name, message, stack and plain fields remain, and the stack names the error's cause", () => {
    const error = new RangeError('too low', { cause: new Error('empty') })
    Object.assign(error, { at: new Date(1), socket: new URL('http://localhost'), ids: new Set([1]), retry() {} })
    expect(roundTrip(error)).toEqual({
      name: 'RangeError',
      message: 'too low',
      stack: `${error.stack}\n[cause]: Error: empty`,
      fields: { at: new Date(1), ids: new Set([1]) },
    })
  })

  it.each<[unknown, string]>([
    ['text', 'text'],
    [undefined, 'undefined'],
    [null, 'null'],
    [5n, '5'],
    [Symbol('s'), 'Symbol(s)'],
    [Object.create(null), 'the thrown value has no message'],
  ])('the thrown value %o has the message %s', (thrown, message) => {
    expect(roundTrip(thrown)).toEqual({ name: 'Error', message, stack: undefined, fields: {} })
  })

  it("a value that can't be read gives an error without fields", () => {
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    expect(roundTrip(proxy)).toMatchObject({ name: 'Error', fields: {} })
  })

  it('a field named __proto__ stays a field', () => {
    const { fields } = roundTrip(JSON.parse('{"__proto__":{"isAdmin":true}}'))
    expect(Object.entries(fields)).toEqual([['__proto__', { isAdmin: true }]])
  })

  it.each(['x', '€', '\u0000', '😀', '\ud800'])('long parts of %j are shortened or dropped', (character) => {
    const long = character.repeat(100_000)
    const text = encodeError({ name: long, message: long, stack: long, long, code: 7 })
    const { message, fields } = reviveError(JSON.parse(text))
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(MAX_ERROR_BYTES)
    expect(message.startsWith(character.repeat(600)) && message.endsWith('…')).toBe(true)
    expect(fields).toEqual({ code: 7 })
  })

  it('fields fill the text up to its limit, and no further', () => {
    const sizes = Array.from({ length: 60 }, (_, spare) => {
      return encodeError({ message: '', field: 'x'.repeat(MAX_ERROR_BYTES - spare) }).length
    })
    expect(Math.max(...sizes)).toBe(MAX_ERROR_BYTES - 1)
  })
})
