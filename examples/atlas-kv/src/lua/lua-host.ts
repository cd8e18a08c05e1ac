// Host functions: the functions available to scripts that are not written in Lua. Each is a pure function of its
// arguments and the stored data.
import { type LuaExports, UPVALUE } from './lua-module.js'
import type { LuaValues, ScriptReply } from './lua-values.js'
import { HOST_FUNCTIONS } from './prelude.js'
import { sha1 } from './sha1.js'

/** The environment that serves a running script's host calls. */
export interface ScriptCalls {
  /** Seed for math.random. Identical on every node. */
  readonly seed: number
  /** Implements redis.call and redis.pcall. */
  call(args: readonly Buffer[]): ScriptReply
}

/** Steps charged per hashed byte. */
const HASH_STEPS = 0.25
const NO_ARGUMENT = 'ERR Please specify at least one argument for this redis lib call'
const WRONG_ARGUMENT = 'ERR Lua redis lib command arguments must be strings or integers'

export class LuaHost {
  readonly #lua: LuaExports
  readonly #values: LuaValues
  calls: ScriptCalls | null = null

  constructor(lua: LuaExports, values: LuaValues) {
    this.#lua = lua
    this.#values = values
  }

  /** Handles a host function call: pushes the results and returns their count. */
  serve(state: number): number {
    const lua = this.#lua
    const name = HOST_FUNCTIONS[lua.lua_tonumber(state, UPVALUE)]
    if (name === 'bits') lua.lua_pushnumber(state, this.#bits(state))
    else if (name === 'floats') return this.#floats(state)
    else if (name === 'seed') lua.lua_pushnumber(state, this.calls?.seed ?? 0)
    else if (name === 'sha1hex') {
      const text = this.#values.argument(state, 1)
      if (lua.lua_gettop(state) !== 1) return this.#fail(state, 'ERR wrong number of arguments')
      lua.steps_left.value -= HASH_STEPS * (text?.length ?? 0)
      this.#values.pushText(state, sha1(text ?? Buffer.alloc(0)))
    } else {
      const answer = this.#call(state)
      this.#values.push(state, answer)
      if (name === 'call' && isError(answer)) return lua.lua_error(state)
    }
    return 1
  }

  #fail(state: number, error: string): number {
    this.#values.push(state, { error })
    return this.#lua.lua_error(state)
  }

  #call(state: number): ScriptReply {
    const args: Buffer[] = []
    const count = this.#lua.lua_gettop(state)
    if (count === 0) return { error: NO_ARGUMENT }
    for (let at = 1; at <= count; at++) {
      const arg = this.#values.argument(state, at)
      if (arg === null) return { error: WRONG_ARGUMENT }
      args.push(arg)
    }
    return this.calls?.call(args) ?? null
  }

  /** Converts between a number and its big-endian float bytes. The first argument is the size, 4 or 8. */
  #floats(state: number): number {
    const lua = this.#lua
    const isLong = lua.lua_tonumber(state, 1) === 8
    const text = this.#values.text(state, 2)
    if (text !== null) {
      // Check the length first: an exception thrown here would crash this node and every other node.
      if (text.length !== (isLong ? 8 : 4)) return this.#fail(state, 'ERR wrong number of bytes')
      lua.lua_pushnumber(state, isLong ? text.readDoubleBE() : text.readFloatBE())
      return 1
    }
    const value = lua.lua_tonumber(state, 2)
    const bytes = Buffer.alloc(isLong ? 8 : 4)
    // Use fixed bytes, because the bit pattern of NaN varies between processors.
    if (Number.isNaN(value)) bytes.set(isLong ? [0xff, 0xf8] : [0xff, 0xc0])
    else if (isLong) bytes.writeDoubleBE(value)
    else bytes.writeFloatBE(value)
    this.#values.pushText(state, bytes)
    return 1
  }

  /** Implements the 32-bit `bit` library. The operation numbers match those in the Lua prelude. */
  #bits(state: number): number {
    const [operation = 0, one = 0, other = 0] = [1, 2, 3].map((at) => this.#lua.lua_tonumber(state, at))
    const value = bitsOf(one)
    const by = bitsOf(other)
    switch (operation) {
      case 2:
        return ~value
      case 3:
        return (value << 24) | ((value & 0xff00) << 8) | ((value >>> 8) & 0xff00) | (value >>> 24)
      case 4:
        return value << by
      case 5:
        return (value >>> by) | 0
      case 6:
        return value >> by
      case 7:
        return (value << by) | (value >>> (32 - (by & 31) || 32 & 31))
      case 8:
        return (value >>> by) | (value << (32 - (by & 31) || 32 & 31))
      case 9:
        return value & by
      case 10:
        return value | by
      case 11:
        return value ^ by
      default:
        return value
    }
  }
}

function isError(answer: ScriptReply): boolean {
  return typeof answer === 'object' && answer !== null && 'error' in answer
}

/** Rounds to the nearest integer, modulo 2^32. */
function bitsOf(value: number): number {
  const magic = 2 ** 52 + 2 ** 51
  return Math.abs(value) < 2 ** 51 ? (value + magic - magic) | 0 : value | 0
}
