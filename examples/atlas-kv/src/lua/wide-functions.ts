// The functions of Lua's library that take or give a `long` or a `ptrdiff_t` of C. Those have 32 bits in WebAssembly and 64 in Redis, so
// a time in ms would be a wrong number. Each gets a wrapper that calls the original within the same call of Lua: errors name the
// same function and line as without it.
import { type Conversion, longOf, needsLong, printLong, readLong } from './long-integers.js'
import { addFunction, GLOBALS, type LuaExports, UPVALUE } from './lua-module.js'
import type { LuaValues } from './lua-values.js'

/** Beyond the end of every string, and far enough from 2^31 that sums with it fit. */
const FAR = 2 ** 30
/** For each byte of a format. */
const FORMAT_STEPS = 1
/** For a number of 64 bits that is printed, and for one that is read. */
const [PRINT_STEPS, READ_STEPS] = [100, 500]
/** Lua refuses more. */
const MOST_FLAGS = 5
const CONVERSION = /%(?:%|([-+ #0]*)(\d{0,2})(?:\.(\d{0,2}))?(.?))/gs

/** Returns how many results it has pushed. */
type Wrapper = (state: number) => number

export class WideFunctions {
  readonly #lua: LuaExports
  readonly #values: LuaValues
  /** The library, or null for a global; the name; and where the wrapper is in the table of the module. */
  readonly #wrappers: readonly (readonly [library: string | null, name: string, pointer: number])[]

  /** Changes nothing in the memory of Lua. */
  constructor(lua: LuaExports, values: LuaValues) {
    this.#lua = lua
    this.#values = values
    const add = (wrapper: Wrapper): number => addFunction(lua, wrapper)
    const range = add((state) => this.#withPlaces(state, [2, 3]))
    const search = add((state) => this.#withPlaces(state, [3]))
    this.#wrappers = [
      ['string', 'sub', range],
      ['string', 'byte', range],
      ['string', 'find', search],
      ['string', 'match', search],
      ['string', 'format', add((state) => this.#format(state))],
      [null, 'tonumber', add((state) => this.#toNumber(state))],
    ]
  }

  /** Puts the wrappers in the places of the originals. */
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

  /** @param places - which arguments are places in a string */
  #withPlaces(state: number, places: readonly number[]): number {
    const lua = this.#lua
    for (const at of places) {
      const place = longOf(lua.lua_tonumber(state, at))
      if (Math.abs(place) <= FAR) continue
      lua.lua_pushnumber(state, Math.sign(place) * FAR)
      lua.lua_replace(state, at)
    }
    return this.#original(state)
  }

  /** Large integers are printed here, and the original gets them as strings. What is wrong with a format is left for it to say. */
  #format(state: number): number {
    const lua = this.#lua
    const format = this.#values.text(state, 1)?.toString('latin1') ?? ''
    lua.steps_left.value -= FORMAT_STEPS * format.length
    const count = lua.lua_gettop(state)
    let [at, copied, changed] = [1, 0, '']
    for (const { 0: whole, 1: flags, 2: width, 3: precision, 4: letter = '', index } of format.matchAll(CONVERSION)) {
      if (flags === undefined) continue
      at += 1
      if (at > count || flags.length > MOST_FLAGS) break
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
    // So few digits fit 32 bits in every base.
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
