// The process's single interpreter, and a cache of recently compiled scripts. The cache affects how long a script takes, never its result.
import type { Edition } from './edition.js'
import { LuaMachine, type LuaProgram } from './lua-machine.js'

/** Maximum total size of the cached scripts, in bytes. The least recently run are evicted first. */
const MAX_CACHE_BYTES: number = 32 * 1024 * 1024

let machine: LuaMachine | null = null
/** Compiled scripts, keyed by edition and source. A string value is the script's compile error. */
const ready = new Map<string, LuaProgram | string>()
let readyBytes = 0

/** Returns the shared interpreter. The first call creates it, which takes a moment. */
export function luaMachine(): LuaMachine {
  machine ??= new LuaMachine()
  return machine
}

/** Compiles a script unless it is cached. Returns Redis's error text if it is invalid. */
export function luaProgram(text: Uint8Array, edition: Edition): LuaProgram | string {
  const name = edition + Buffer.from(text.buffer, text.byteOffset, text.length).toString('latin1')
  const known = ready.get(name)
  if (known !== undefined) {
    ready.delete(name)
    ready.set(name, known)
    return known
  }
  const program = luaMachine().load(text, edition)
  ready.set(name, program)
  readyBytes += bytesOf(name, program)
  for (const [oldest, each] of ready) {
    if (readyBytes <= MAX_CACHE_BYTES) break
    ready.delete(oldest)
    readyBytes -= bytesOf(oldest, each)
  }
  return program
}

function bytesOf(text: string, program: LuaProgram | string): number {
  return text.length + (typeof program === 'string' ? program.length : program.fixed.length + program.heap.length)
}
