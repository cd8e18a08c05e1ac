// Converts a script's return value to a reply, as Redis does. Every Lua API call counts towards the script's steps, so
// the order of the calls is fixed for each edition.
import type { Edition } from './edition.js'
import { longOf } from './long-integers.js'
import type { LuaExports } from './lua-module.js'
import { ScriptLimitError, type LuaValues, type ScriptReply, TYPE } from './lua-values.js'

/** Maximum nesting depth of tables in a reply. */
const MAX_DEPTH = 100
/**
 * Maximum depth at which a map or other RESP3 type may appear. A session truncates results at 64 levels: a truncated
 * list is still a list, but a truncated map is no longer a map.
 */
const MAX_TYPED_DEPTH = 56
const TOO_DEEP = { error: 'ERR reached lua stack limit' }
/** Bytes counted for each reply item, in addition to its text. */
const ITEM_BYTES = 16

interface Reading {
  readonly state: number
  readonly maxAnswerBytes: number
  readonly edition: Edition
}

export class ScriptReplyReader {
  readonly #lua: LuaExports
  readonly #values: LuaValues
  readonly #reading: Reading
  #bytes = 0

  constructor(lua: LuaExports, values: LuaValues, reading: Reading) {
    this.#lua = lua
    this.#values = values
    this.#reading = reading
  }

  /** Reads the value on top of the stack without popping it. Throws ScriptLimitError. */
  read(depth = 0): ScriptReply {
    const lua = this.#lua
    const { state, maxAnswerBytes, edition } = this.#reading
    const type = lua.lua_type(state, -1)
    this.#bytes += ITEM_BYTES + (type === TYPE.string ? lua.lua_objlen(state, -1) : 0)
    if (this.#bytes > maxAnswerBytes) throw new ScriptLimitError(`its answer is larger than ${maxAnswerBytes} bytes`)
    if (type === TYPE.string) return this.#values.text(state, -1)
    if (type === TYPE.number) return longOf(lua.lua_tonumber(state, -1))
    if (type === TYPE.boolean) return lua.lua_toboolean(state, -1) === 0 ? null : 1
    if (type !== TYPE.table) return null
    if (depth > MAX_DEPTH || lua.lua_checkstack(state, 4) === 0) return TOO_DEEP
    const error = this.#values.field(state, 'err')
    if (error !== null) return { error }
    const status = this.#values.field(state, 'ok')
    if (status !== null) return { status }
    const typed = edition > 1 ? this.#typed(depth + 1) : null
    if (typed === null) return this.#items(depth + 1)
    return depth > MAX_TYPED_DEPTH ? TOO_DEEP : typed
  }

  #items(depth: number): ScriptReply {
    const lua = this.#lua
    const { state } = this.#reading
    const items: ScriptReply[] = []
    for (;;) {
      lua.lua_rawgeti(state, -1, items.length + 1)
      const isEnd = lua.lua_type(state, -1) === TYPE.nil
      if (!isEnd) items.push(this.read(depth))
      lua.lua_settop(state, -2)
      if (isEnd) return items
    }
  }

  /**
   * Reads a table as a RESP3 type, or returns null for a plain list. If the table has several type fields, the first
   * one checked wins.
   */
  #typed(depth: number): ScriptReply {
    if (!this.#hasFields()) return null
    const { state } = this.#reading
    const text = (name: string): ScriptReply => this.#field(name, TYPE.string, () => this.read())
    const double = this.#field('double', TYPE.number, () => this.#values.argument(state, -1))
    if (double !== null) return { form: 'double', parts: [double] }
    const digits = text('big_number')
    if (digits !== null) return { form: 'bigNumber', parts: [digits] }
    const verbatim = this.#field('verbatim_string', TYPE.table, () => [text('format'), text('string')])
    if (verbatim?.includes(null) === false) return { form: 'verbatim', parts: verbatim }
    for (const form of ['map', 'set'] as const) {
      // Count both the outer and the inner table, because each adds a nesting level to the result stored in the
      // session.
      const parts = this.#field(form, TYPE.table, () => this.#entries(form, depth + 1))
      if (parts !== null) return { form, parts }
    }
    return null
  }

  /**
   * Returns whether the table has any string keys. Most tables don't, and looking up all five type fields costs many
   * steps.
   */
  #hasFields(): boolean {
    const lua = this.#lua
    const { state } = this.#reading
    lua.lua_pushnil(state)
    while (lua.lua_next(state, -2) !== 0) {
      const isName = lua.lua_type(state, -2) === TYPE.string
      lua.lua_settop(state, isName ? -3 : -2)
      if (isName) return true
    }
    return false
  }

  /** Reads the keys of the table on top of the stack. For a map, each key is followed by its value. */
  #entries(form: 'map' | 'set', depth: number): readonly ScriptReply[] {
    const lua = this.#lua
    const { state } = this.#reading
    const parts: ScriptReply[] = []
    lua.lua_pushnil(state)
    while (lua.lua_next(state, -2) !== 0) {
      const value = form === 'map' ? [this.read(depth)] : []
      lua.lua_settop(state, -2)
      parts.push(this.read(depth), ...value)
    }
    return parts
  }

  /**
   * Reads a field of the table on top of the stack. Returns null if the field is missing or has another type.
   * @param use - called with the field on top of the stack
   */
  #field<Value>(name: string, type: number, use: () => Value): Value | null {
    const lua = this.#lua
    const { state } = this.#reading
    this.#values.pushText(state, name)
    lua.lua_rawget(state, -2)
    const value = lua.lua_type(state, -1) === type ? use() : null
    lua.lua_settop(state, -2)
    return value
  }
}
