// Converts values between JavaScript and Lua. Strings are bytes.
import type { LuaExports } from './lua-module.js'

/** A reply from a command to a script, or from a script to its caller. Text is latin1: one character per byte. */
export type ScriptReply =
  | null
  | number
  | Uint8Array
  | { readonly status: string }
  | ScriptError
  | TypedReply<ScriptReply>
  | readonly ScriptReply[]

/**
 * A reply of a RESP3-only type. Depending on the type, `parts` holds the text of a number; the format and text of a
 * verbatim string; alternating keys and values; or the members of a set.
 */
export interface TypedReply<Part> {
  readonly form: 'double' | 'bigNumber' | 'verbatim' | 'map' | 'set'
  readonly parts: readonly Part[]
}

export interface ScriptError {
  readonly error: string
  /** Location at which the script failed, in Redis's format. */
  readonly place?: string
}

/** A script exceeded a limit. */
export class ScriptLimitError extends Error {}

/** Type codes returned by `lua_type`. */
export const TYPE = { nil: 0, boolean: 1, number: 3, string: 4, table: 5 } as const

export class LuaValues {
  readonly #lua: LuaExports
  readonly #memory: Uint8Array

  constructor(lua: LuaExports) {
    this.#lua = lua
    this.#memory = new Uint8Array(lua.memory.buffer)
  }

  /**
   * Copies text into a temporary buffer in Lua's memory for the duration of `use`. The Lua function that receives it
   * makes its own copy.
   */
  withText<Result>(text: Uint8Array | string, use: (at: number, bytes: number) => Result): Result {
    const lua = this.#lua
    const { length } = text
    const stack = lua.stackSave()
    const isLong = length > STACK_TEXT
    const at = isLong ? lua.malloc(length + 1) : lua.stackAlloc(length + 1)
    if (at === 0) throw new ScriptLimitError('it needs too much memory')
    this.#write(text, at)
    const result = use(at, length)
    if (isLong) lua.free(at)
    else lua.stackRestore(stack)
    return result
  }

  pushText(state: number, text: Uint8Array | string): void {
    this.withText(text, (at, bytes) => this.#lua.lua_pushlstring(state, at, bytes))
  }

  pushList(state: number, items: readonly (Uint8Array | string)[]): void {
    this.#lua.lua_createtable(state, items.length, 0)
    for (const [i, item] of items.entries()) {
      this.pushText(state, item)
      this.#lua.lua_rawseti(state, -2, i + 1)
    }
  }

  /** Pushes a reply as Redis does: null becomes `false`, and statuses and errors become tables. */
  push(state: number, answer: ScriptReply): void {
    const lua = this.#lua
    if (answer === null) lua.lua_pushboolean(state, 0)
    else if (typeof answer === 'number') lua.lua_pushnumber(state, answer)
    else if (answer instanceof Uint8Array) this.pushText(state, answer)
    else if ('status' in answer) this.#pushField(state, 'ok', answer.status)
    else if ('error' in answer) this.#pushField(state, 'err', answer.error)
    else if ('form' in answer) this.push(state, answer.parts)
    else {
      lua.lua_createtable(state, answer.length, 0)
      for (const [i, item] of answer.entries()) {
        this.push(state, item)
        lua.lua_rawseti(state, -2, i + 1)
      }
    }
  }

  /** Returns the string at a stack index, or null if the value is not a string. */
  text(state: number, at: number): Buffer | null {
    const lua = this.#lua
    if (lua.lua_type(state, at) !== TYPE.string) return null
    const from = lua.lua_tolstring(state, at, 0)
    return Buffer.from(this.#memory.subarray(from, from + lua.lua_objlen(state, at)))
  }

  /** Converts a redis.call argument to bytes. Returns null unless it is a string or a number. */
  argument(state: number, at: number): Buffer | null {
    if (this.#lua.lua_type(state, at) !== TYPE.number) return this.text(state, at)
    return Buffer.from(printed(this.#lua.lua_tonumber(state, at)))
  }

  /** Returns a string field of the table on top of the stack, or null if there is none. */
  field(state: number, name: string): string | null {
    if (this.#lua.lua_type(state, -1) !== TYPE.table) return null
    this.pushText(state, name)
    this.#lua.lua_rawget(state, -2)
    const text = this.text(state, -1)
    this.#lua.lua_settop(state, -2)
    return text === null ? null : text.toString('latin1')
  }

  /** Reads the error that terminated a script. */
  failure(state: number): ScriptError {
    const error = this.field(state, 'err') ?? 'ERR unknown error'
    const source = this.field(state, 'source')
    if (source === null) return { error, place: '' }
    this.pushText(state, 'line')
    this.#lua.lua_rawget(state, -2)
    return { error, place: `, on ${source}:${this.#lua.lua_tonumber(state, -1)}` }
  }

  #pushField(state: number, name: string, text: string): void {
    this.#lua.lua_createtable(state, 0, 1)
    this.pushText(state, name)
    this.pushText(state, text)
    this.#lua.lua_rawset(state, -3)
  }

  #write(text: Uint8Array | string, at: number): void {
    if (typeof text === 'string') for (let i = 0; i < text.length; i++) this.#memory[at + i] = text.charCodeAt(i)
    else this.#memory.set(text, at)
    this.#memory[at + text.length] = 0
  }
}

/** Maximum size of text allocated on the stack, in bytes. Longer text goes on the heap. */
const STACK_TEXT = 64 * 1024

/** Formats like C's `%.17g`, which gives every double a distinct representation. */
function printed(value: number): string {
  if (Number.isNaN(value)) return '-nan'
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf'
  if (Object.is(value, -0)) return '-0'
  if (Number.isSafeInteger(value)) return String(value)
  const [digits = '', power = '0'] = value.toExponential(16).split('e')
  const exponent = Number(power)
  const shortest = digits.replace(/\.?0+$/, '')
  if (exponent >= -4 && exponent < 17) {
    return value
      .toFixed(16 - exponent)
      .replace(/(\..*?)0+$/, '$1')
      .replace(/\.$/, '')
  }
  return `${shortest}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`
}
