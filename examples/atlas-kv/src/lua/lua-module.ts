// Lua 5.1 as a WebAssembly module, byte-identical on every node. After ANY CHANGE to the interpreter, to how its steps
// are counted, or to the Lua code around it, existing log entries could give different results when they are applied
// again. Such a change needs a new state machine version, and a new edition of the interpreter (edition.ts) alongside
// the old editions: see docs/reference/state-machine.md.
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { metered } from './metering.js'
import { webAssembly, type WasmGlobal, type WasmImports, type WasmTable } from './web-assembly.js'

/** Checksum of the module in wasmoon-lua5.1 1.18.10, before metering is added. Later releases ship another build. */
const SHA256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610'
/** Memory size in 64 KiB pages: 32 MiB, of which about 27 MiB are available to scripts. */
const MEMORY_PAGES = 512
/** Lua's pseudo-indices for the registry, the globals table, and the first upvalue of the running function. */
export const REGISTRY = -10000
export const GLOBALS = -10002
export const UPVALUE = -10003

/** The Lua C API and C library functions that are used here. Pointers are numbers. */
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

/** Thrown to emulate longjmp, which carries a Lua error to the protected call that catches it. */
const LONG_JUMP = Symbol('an error of Lua')

/**
 * Instantiates the module with its own memory. Its imports expose nothing nondeterministic, such as the time or the
 * host.
 */
export function luaInstance(): LuaExports {
  const path = createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm')
  const bytes = readFileSync(path)
  if (createHash('sha256').update(bytes).digest('hex') !== SHA256) {
    throw new Error(`${path} is another Lua than this release runs scripts with. Install the packages again: npm ci`)
  }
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
    const at = lua.stackSave()
    const stack = lua.stack_left.value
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

/**
 * Registers a JavaScript function so that Lua can call it. The function receives the Lua state and returns the number
 * of values it pushed.
 */
export function addFunction(lua: LuaExports, call: (state: number) => number): number {
  // The table accepts only WebAssembly functions, so wrap the function in a module that imports and re-exports it.
  const bytes = Uint8Array.of(
    0,
    0x61,
    0x73,
    0x6d,
    1,
    0,
    0,
    0,
    1,
    6,
    1,
    0x60,
    1,
    0x7f,
    1,
    0x7f,
    2,
    7,
    1,
    1,
    0x65,
    1,
    0x66,
    0,
    0,
    7,
    5,
    1,
    1,
    0x66,
    0,
    0,
  )
  const { exports } = new webAssembly.Instance(new webAssembly.Module(bytes), { e: { f: call } })
  const at = lua.__indirect_function_table.grow(1)
  lua.__indirect_function_table.set(at, exports['f'])
  return at
}
