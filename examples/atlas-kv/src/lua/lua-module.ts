// Lua 5.1 as a WebAssembly module, the same bytes on every node.
//
// WHEN THE INTERPRETER CHANGES, or the way in which its steps are counted, or the Lua code around it, entries of the log that were
// written before mean something else on nodes that run them after. That needs a new version of the state machine, and a new
// edition (edition.ts) alongside the old ones: see docs/how-to/deploy-a-new-version.md.
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { metered } from './metering.js'
import { webAssembly, type WasmGlobal, type WasmImports, type WasmTable } from './web-assembly.js'

/** Of the module in the package, before anything is changed. */
const SHA256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610'
/** Of 64 KiB: 32 MiB, of which scripts have about 27. */
const MEMORY_PAGES = 512
/** What Lua takes in the place of an index of its stack: the registry, the globals, and the first value that the running function holds. */
export const REGISTRY = -10000
export const GLOBALS = -10002
export const UPVALUE = -10003

/** The functions of Lua's C interface that are used, and of the C library. Addresses are numbers. */
export interface LuaExports {
  readonly memory: { readonly buffer: ArrayBuffer }
  readonly __indirect_function_table: WasmTable
  readonly steps_left: WasmGlobal
  readonly stack_left: WasmGlobal
  __wasm_call_ctors(): void
  emscripten_stack_get_end(): number
  emscripten_stack_get_base(): number
  stackSave(): number
  stackRestore(at: number): void
  stackAlloc(bytes: number): number
  setThrew(threw: number, value: number): void
  malloc(bytes: number): number
  free(at: number): void
  luaL_newstate(): number
  luaL_openlibs(state: number): void
  luaL_loadbuffer(state: number, text: number, bytes: number, name: number): number
  lua_checkstack(state: number, count: number): number
  lua_cpcall(state: number, call: number, value: number): number
  lua_createtable(state: number, items: number, fields: number): void
  lua_error(state: number): number
  lua_gc(state: number, what: number, value: number): number
  lua_gettop(state: number): number
  lua_next(state: number, table: number): number
  lua_objlen(state: number, at: number): number
  lua_pcall(state: number, given: number, results: number, handler: number): number
  lua_pushboolean(state: number, value: number): void
  lua_pushcclosure(state: number, call: number, values: number): void
  lua_pushlightuserdata(state: number, value: number): void
  lua_pushlstring(state: number, text: number, bytes: number): void
  lua_pushnil(state: number): void
  lua_pushnumber(state: number, value: number): void
  lua_pushvalue(state: number, at: number): void
  lua_rawget(state: number, table: number): void
  lua_rawgeti(state: number, table: number, item: number): void
  lua_rawset(state: number, table: number): void
  lua_rawseti(state: number, table: number, item: number): void
  lua_replace(state: number, at: number): void
  lua_settop(state: number, count: number): void
  lua_toboolean(state: number, at: number): number
  lua_tocfunction(state: number, at: number): number
  lua_tolstring(state: number, at: number, length: number): number
  lua_tonumber(state: number, at: number): number
  lua_type(state: number, at: number): number
}

/** What Lua's errors are thrown as, on their way to the call that catches them. */
const LONG_JUMP = Symbol('an error of Lua')

/** The module in memory of its own. Nothing that it can reach tells the time, the machine, or anything else that differs. */
export function luaInstance(): LuaExports {
  const path = createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm')
  const bytes = readFileSync(path)
  if (createHash('sha256').update(bytes).digest('hex') !== SHA256)
    throw new Error(`${path} is another Lua than this release runs scripts with. Install the packages again: npm ci`)
  const module = new webAssembly.Module(metered(bytes, MEMORY_PAGES))
  const nothing = (): number => 0
  const env: WasmImports = Object.fromEntries(webAssembly.Module.imports(module).map(({ name }) => [name, nothing]))
  env['exit'] = () => {
    throw new webAssembly.RuntimeError('Lua gave up')
  }
  env['_emscripten_throw_longjmp'] = () => {
    throw LONG_JUMP
  }
  env['emscripten_memcpy_js'] = (to: number, from: number, count: number) => {
    lua.steps_left.value -= count >>> 6
    new Uint8Array(lua.memory.buffer).copyWithin(to, from, from + count)
  }
  env['invoke_vii'] = (call: number, one: number, other: number) => {
    const [at, stack] = [lua.stackSave(), lua.stack_left.value]
    try {
      lua.__indirect_function_table.get(call)(one, other)
    } catch (error) {
      if (error !== LONG_JUMP) throw error
      lua.stackRestore(at)
      lua.stack_left.value = stack
      lua.setThrew(1, 0)
    }
  }
  const instance = new webAssembly.Instance(module, { env, wasi_snapshot_preview1: env })
  const lua = instance.exports as unknown as LuaExports
  return lua
}

/** Makes a function of JavaScript one that Lua can call: it gets the state, and returns how many values it has pushed. */
export function addFunction(lua: LuaExports, call: (state: number) => number): number {
  // A module whose one function is the one that it imports: only such functions may be in the table.
  const bytes = Uint8Array.of(
    ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...[1, 6, 1, 0x60, 1, 0x7f, 1, 0x7f],
    ...[2, 7, 1, 1, 0x65, 1, 0x66, 0, 0],
    ...[7, 5, 1, 1, 0x66, 0, 0],
  )
  const { exports } = new webAssembly.Instance(new webAssembly.Module(bytes), { e: { f: call } })
  const at = lua.__indirect_function_table.grow(1)
  lua.__indirect_function_table.set(at, exports['f'])
  return at
}
