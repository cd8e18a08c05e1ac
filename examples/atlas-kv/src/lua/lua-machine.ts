// Runs scripts deterministically, so that every node gets the same result. Each run starts from the same memory image,
// counts its steps, and sees only its arguments and the results of its calls. Memory is restored between runs, so a
// script leaves no state behind.
import { ScriptReplyReader } from './script-reply-reader.js'
import type { Edition } from './edition.js'
import { librariesOf } from './libraries/libraries.js'
import { LuaHost, type ScriptCalls } from './lua-host.js'
import { addFunction, GLOBALS, type LuaExports, luaInstance, REGISTRY } from './lua-module.js'
import { ScriptLimitError, LuaValues, type ScriptReply } from './lua-values.js'
import { HOST_FUNCTIONS, PRELUDE } from './prelude.js'
import { sha1 } from './sha1.js'
import { readShebang } from './shebang.js'
import { webAssembly } from './web-assembly.js'
import { WideFunctions } from './wide-functions.js'

/** Step limit for one run, in loop iterations and calls. Amounts to 50 to 150 ms, during which the node is blocked. */
const RUN_STEPS = 5_000_000
/** Step limit for compiling a script. */
const LOAD_STEPS = 20_000_000
/**
 * Stack limit, as the total number of variables in all active call frames. Scripts reach 28,000 with 200 nested pcall
 * calls, the most that Lua allows; the Node.js stack overflows above 100,000.
 */
const STACK = 40_000
/** Address at which the module stores the end of its managed memory. Memory beyond that end is still unused. */
const BREAK_AT = 26_556
// Chunk names shown in errors, for user scripts and for Atlas KV's own Lua code.
const NAME = '@user_script'
const OWN_NAME = '@atlas'
// Slots in the Lua registry.
const HANDLER = 1
const SCRIPT = 2
const NO_MEMORY = 4

/** A copy of Lua's memory: the static data and the heap. */
interface Image {
  readonly fixed: Uint8Array
  readonly heap: Uint8Array
}

/** A compiled script, ready to run. */
export interface LuaProgram extends Image {
  /** SHA-1 of the script's source. */
  readonly sha: string
  /** Whether the script declares itself read-only. */
  readonly isReadOnly: boolean
  readonly edition: Edition
}

export interface ScriptRun extends ScriptCalls {
  readonly keys: readonly (Uint8Array | string)[]
  readonly values: readonly Uint8Array[]
  /** Maximum reply size, in bytes. */
  readonly maxAnswerBytes: number
}

export interface ScriptOutcome {
  readonly answer: ScriptReply
  /** Whether the script exceeded a limit and was aborted. If so, all of its effects must be rolled back. */
  readonly isStopped: boolean
  readonly steps: number
}

export class LuaMachine {
  readonly #lua: LuaExports = luaInstance()
  readonly #memory = new Uint8Array(this.#lua.memory.buffer)
  readonly #values: LuaValues
  readonly #host: LuaHost
  readonly #wide: WideFunctions
  /** Start address of the heap. The stack grows down from the same address. */
  readonly #heapAt: number
  readonly #state: number
  readonly #main: number
  readonly #serve: number
  /** Memory image with no script loaded. */
  readonly #empty: Image
  #run: ScriptRun | null = null
  #edition: Edition = 1
  #answer: ScriptReply = null

  constructor() {
    const lua = this.#lua
    this.#values = new LuaValues(lua)
    this.#host = new LuaHost(lua, this.#values)
    this.#refill(LOAD_STEPS)
    lua.__wasm_call_ctors()
    this.#heapAt = lua.emscripten_stack_get_base()
    const state = lua.luaL_newstate()
    this.#state = state
    lua.luaL_openlibs(state)
    this.#main = addFunction(lua, (caller) => this.#runMain(caller))
    this.#serve = addFunction(lua, (caller) => this.#host.serve(caller))
    this.#wide = new WideFunctions(lua, this.#values)
    this.#compile(PRELUDE, OWN_NAME)
    for (const at of HOST_FUNCTIONS.keys()) this.#pushHostFunction(at)
    if (lua.lua_pcall(state, HOST_FUNCTIONS.length, 1, 0) !== 0) throw new Error(this.#message())
    lua.lua_rawseti(state, REGISTRY, HANDLER)
    lua.lua_pushboolean(state, 1)
    lua.lua_rawseti(state, REGISTRY, SCRIPT)
    this.#empty = this.#capture()
  }

  /** Compiles a script. Returns Redis's error text if the script is invalid. */
  load(text: Uint8Array, edition: Edition): LuaProgram | string {
    const lua = this.#lua
    const shebang = readShebang(text)
    if (typeof shebang === 'string') return shebang
    this.#restore(this.#empty, LOAD_STEPS)
    try {
      for (const library of librariesOf(shebang.code, edition)) this.#open(library)
      // Install after loading the libraries, so that they keep the faster original functions. Their integers fit in 32
      // bits.
      if (edition > 1) this.#wide.install(this.#state)
      if (this.#compile(shebang.code, NAME) !== 0) {
        return `ERR Error compiling script (new function): ${this.#message()}`
      }
      lua.lua_rawseti(this.#state, REGISTRY, SCRIPT)
      return { sha: sha1(text), isReadOnly: shebang.isReadOnly, edition, ...this.#capture() }
    } catch (error) {
      if (!isLimit(error)) throw error
      return 'ERR Error compiling script (new function): it is too large'
    }
  }

  run(program: LuaProgram, run: ScriptRun): ScriptOutcome {
    const lua = this.#lua
    this.#restore(program, RUN_STEPS)
    this.#run = run
    this.#edition = program.edition
    this.#host.calls = run
    let stopped: string | null = null
    try {
      if (lua.lua_cpcall(this.#state, this.#main, 0) !== 0) stopped = 'it needs too much memory'
    } catch (error) {
      if (!isLimit(error)) throw error
      stopped = this.#reason(error)
    }
    const steps = RUN_STEPS - lua.steps_left.value
    if (stopped === null) return { answer: withLocation(this.#answer, program.sha), isStopped: false, steps }
    const error = `ERR script stopped, and nothing of it was done: ${stopped} script: ${program.sha}`
    return { answer: { error }, isStopped: true, steps }
  }

  /** Charges the running script for work done outside Lua on its behalf. Throws ScriptLimitError. */
  spend(steps: number): void {
    const { steps_left: left } = this.#lua
    left.value -= Math.min(steps, RUN_STEPS)
    if (left.value < 0) throw new ScriptLimitError()
  }

  #runMain(state: number): number {
    const lua = this.#lua
    const { keys = [], values = [], maxAnswerBytes = 0 } = this.#run ?? {}
    lua.lua_settop(state, 0)
    lua.lua_rawgeti(state, REGISTRY, HANDLER)
    for (const [name, items] of [['KEYS', keys] as const, ['ARGV', values] as const]) {
      this.#values.pushText(state, name)
      this.#values.pushList(state, items)
      lua.lua_rawset(state, GLOBALS)
    }
    lua.lua_rawgeti(state, REGISTRY, SCRIPT)
    const status = lua.lua_pcall(state, 0, 1, 1)
    if (status === NO_MEMORY) return lua.lua_error(state)
    if (status !== 0) {
      this.#answer = this.#values.failure(state)
    } else {
      this.#answer = new ScriptReplyReader(lua, this.#values, { state, maxAnswerBytes, edition: this.#edition }).read()
    }
    return 0
  }

  #compile(text: Uint8Array | string, name: string): number {
    return this.#values.withText(text, (at, bytes) =>
      this.#values.withText(name, (nameAt) => this.#lua.luaL_loadbuffer(this.#state, at, bytes, nameAt)),
    )
  }

  /** Runs a library's code, passing the value that represents null and the function `floats`. */
  #open(library: string): void {
    const lua = this.#lua
    if (this.#compile(library, OWN_NAME) !== 0) throw new Error(this.#message())
    lua.lua_pushlightuserdata(this.#state, 0)
    this.#pushHostFunction(HOST_FUNCTIONS.indexOf('floats'))
    if (lua.lua_pcall(this.#state, 2, 0, 0) !== 0) throw new Error(this.#message())
  }

  #pushHostFunction(at: number): void {
    this.#lua.lua_pushnumber(this.#state, at)
    this.#lua.lua_pushcclosure(this.#state, this.#serve, 1)
  }

  /** Returns the error message on top of the Lua stack. */
  #message(): string {
    return this.#values.text(this.#state, -1)?.toString('latin1') ?? ''
  }

  #reason(error: unknown): string {
    if (error instanceof ScriptLimitError && error.message !== '') return error.message
    if (this.#lua.steps_left.value < 0) return `it takes more than ${RUN_STEPS} steps`
    return this.#lua.stack_left.value < 0 ? 'its calls are nested too deep' : 'Lua failed'
  }

  #refill(steps: number): void {
    this.#lua.steps_left.value = steps
    this.#lua.stack_left.value = STACK
  }

  /**
   * Captures a memory image. Omits the stack, which is empty: neither Lua nor its allocator reads memory that it hasn't
   * written.
   */
  #capture(): Image {
    const lua = this.#lua
    lua.lua_settop(this.#state, 0)
    lua.lua_gc(this.#state, 2, 0)
    const end = new DataView(this.#memory.buffer).getUint32(BREAK_AT, true)
    if (end <= this.#heapAt || end > this.#memory.length) throw new Error('the memory of Lua is managed in another way')
    return {
      fixed: this.#memory.slice(0, lua.emscripten_stack_get_end()),
      heap: this.#memory.slice(this.#heapAt, end),
    }
  }

  /** Restores a memory image, overwriting whatever the previous script left behind. */
  #restore({ fixed, heap }: Image, steps: number): void {
    const lua = this.#lua
    this.#memory.set(fixed)
    this.#memory.set(heap, this.#heapAt)
    // Refill first: if the previous script was aborted, no steps are left even for stackRestore.
    this.#refill(steps)
    lua.stackRestore(this.#heapAt)
  }
}

function isLimit(error: unknown): boolean {
  return error instanceof ScriptLimitError || error instanceof webAssembly.RuntimeError
}

/** Appends the location of a script failure to its error, as Redis does. */
function withLocation(answer: ScriptReply, sha: string): ScriptReply {
  if (typeof answer !== 'object' || answer === null || !('place' in answer)) return answer
  return { error: `${answer.error} script: ${sha}${answer.place}.` }
}
