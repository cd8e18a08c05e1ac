// 64-bit wrappers for the Lua library functions that take or return a C `long` or `ptrdiff_t`. Those types are 32-bit
// in WebAssembly but 64-bit in Redis, so a millisecond timestamp would overflow. Each wrapper calls the original within
// the same Lua call, so errors report the same function and line as without the wrapper.
import { type Conversion, longOf, needsLong, printLong, readLong } from './long-integers.js'
import { addFunction, GLOBALS, type LuaExports, UPVALUE } from './lua-module.js'
import type { LuaValues } from './lua-values.js'

/**
 * Limit to which string positions are clamped: beyond the end of any string, yet far enough below 2^31 that sums don't
 * overflow.
 */
const MAX_POSITION = 2 ** 30
/** Steps charged per byte of a format string. */
const FORMAT_STEPS = 1
// Steps charged for formatting and for parsing a 64-bit integer.
const PRINT_STEPS = 100
const READ_STEPS = 500
/** Lua rejects a conversion with more flags than this. */
const MAX_FLAGS = 5
const CONVERSION = /%(?:%|([-+ #0]*)(\d{0,2})(?:\.(\d{0,2}))?(.?))/gs

/** A wrapper function. Returns the number of results it pushed. */
type Wrapper = (state: number) => number

export class WideFunctions {
  readonly #lua: LuaExports
  readonly #values: LuaValues
  /** For each wrapper: its library (null for a global), its name, and its index in the module's function table. */
  readonly #wrappers: readonly (readonly [library: string | null, name: string, pointer: number])[]

  /** Registers the wrappers without modifying Lua's memory. */
  constructor(lua: LuaExports, values: LuaValues) {
    this.#lua = lua
    this.#values = values
    const add = (wrapper: Wrapper): number => addFunction(lua, wrapper)
    const range = add((state) => this.#clampPositions(state, [2, 3]))
    const search = add((state) => this.#clampPositions(state, [3]))
    this.#wrappers = [
      ['string', 'sub', range],
      ['string', 'byte', range],
      ['string', 'find', search],
      ['string', 'match', search],
      ['string', 'format', add((state) => this.#format(state))],
      [null, 'tonumber', add((state) => this.#toNumber(state))],
    ]
  }

  /** Replaces the original functions with the wrappers. */
  install(state: number): void {
    const lua = this.#lua
    for (const [library, name, pointer] of this.#wrappers) {
      lua.lua_pushvalue(state, GLOBALS)
      if (library !== null) {
        this.#values.pushText(state, library)
        lua.lua_rawget(state, -2)
      }
      this.#values.pushText(state, name)
      lua.lua_pushvalue(state, -1)
      lua.lua_rawget(state, -3)
      lua.lua_pushcclosure(state, pointer, 1)
      lua.lua_rawset(state, -3)
      lua.lua_settop(state, 0)
    }
  }

  #original(state: number): number {
    const lua = this.#lua
    return lua.__indirect_function_table.get(lua.lua_tocfunction(state, UPVALUE))(state)
  }

  /**
   * Clamps string positions, then calls the original function.
   * @param places - indexes of the arguments that are string positions
   */
  #clampPositions(state: number, places: readonly number[]): number {
    const lua = this.#lua
    for (const at of places) {
      const position = longOf(lua.lua_tonumber(state, at))
      if (Math.abs(position) <= MAX_POSITION) continue
      lua.lua_pushnumber(state, Math.sign(position) * MAX_POSITION)
      lua.lua_replace(state, at)
    }
    return this.#original(state)
  }

  /**
   * Formats large integers here and passes them to the original as strings. Reporting an invalid format is left to the
   * original.
   */
  #format(state: number): number {
    const lua = this.#lua
    const format = this.#values.text(state, 1)?.toString('latin1') ?? ''
    lua.steps_left.value -= FORMAT_STEPS * format.length
    const count = lua.lua_gettop(state)
    let at = 1
    let copied = 0
    let changed = ''
    for (const { 0: whole, 1: flags, 2: width, 3: precision, 4: letter = '', index } of format.matchAll(CONVERSION)) {
      if (flags === undefined) continue
      at += 1
      if (at > count || flags.length > MAX_FLAGS) break
      const value = lua.lua_tonumber(state, at)
      if (!needsLong(letter, value)) continue
      const digits = precision === undefined ? null : Number(precision)
      const conversion: Conversion = { flags, width: Number(width), precision: digits, letter }
      lua.steps_left.value -= PRINT_STEPS
      this.#replace(state, at, printLong(value, conversion))
      changed += `${format.slice(copied, index)}%s`
      copied = index + whole.length
    }
    if (copied > 0) this.#replace(state, 1, changed + format.slice(copied))
    return this.#original(state)
  }

  /** The original decides whether the text is a number, and parses it correctly unless a base is given. */
  #toNumber(state: number): number {
    const lua = this.#lua
    const base = Math.trunc(lua.lua_tonumber(state, 2))
    const count = this.#original(state)
    if (base === 0 || base === 10 || lua.lua_toboolean(state, -1) === 0) return count
    const text = this.#values.text(state, 1)?.toString('latin1') ?? ''
    // A non-negative number this short fits in 32 bits in any base.
    if (text.length <= 6 && !text.includes('-')) return count
    lua.steps_left.value -= READ_STEPS + FORMAT_STEPS * text.length
    lua.lua_pushnumber(state, readLong(text, base))
    return 1
  }

  #replace(state: number, at: number, text: string): void {
    this.#values.pushText(state, text)
    this.#lua.lua_replace(state, at)
  }
}
