// Makes a WebAssembly module meter itself, so that it stops at the same point on every machine. It counts steps (calls and loop iterations,
// in C code as well as in scripts) and call depth. V8 alone would stop it when the process stack is full, which varies between machines.
// NaNs get a fixed sign, because processors differ there and a script can print it.
import { WasmReader, WasmWriter } from './wasm-bytes.js'

/**
 * Names of the exported globals that hold the remaining steps and stack. The module traps when either drops below zero.
 */
const STEPS_LEFT = 'steps_left'
const STACK_LEFT = 'stack_left'

const SECTION = { type: 1, import: 2, function: 3, memory: 5, global: 6, export: 7, code: 10 }
const VOID = 0x40
const I32 = 0x7f
const F32 = 0x7d
const F64 = 0x7c
/** Fixed cost of a call frame in addition to its variables, expressed as a number of variables. */
const FRAME = 8

interface FunctionType {
  readonly parameters: number
  /** Value type of the result, or VOID. */
  readonly result: number
}

/** The module's metering globals, needed to rewrite a function body. */
interface Counters {
  /** Indexes of the globals. */
  readonly steps: number
  readonly stack: number
}

/**
 * Returns a copy of the module with metering added.
 * @param pages - the initial and maximum memory size, in 64 KiB pages
 */
export function metered(module: Uint8Array, pages: number): Uint8Array {
  const reader = new WasmReader(module, 8)
  const writer = new WasmWriter()
  writer.raw(module.subarray(0, 8))
  let types: readonly FunctionType[] = []
  let functions: readonly FunctionType[] = []
  let globals = 0
  while (!reader.isAtEnd) {
    const id = reader.byte()
    const body = reader.bytes()
    const section = new WasmReader(body)
    let changed = body
    if (id === SECTION.type) types = list(section, () => functionType(section))
    else if (id === SECTION.function) functions = list(section, () => types[section.number()] as FunctionType)
    else if (id === SECTION.memory) changed = memoryOf(pages)
    else if (id === SECTION.global) {
      globals = section.number()
      const counter = [I32, 1, 0x41, 0, 0x0b]
      changed = extended(globals, section, body, [...counter, ...counter])
    } else if (id === SECTION.export) {
      const names = [STEPS_LEFT, STACK_LEFT].map((name, i) => [name.length, ...Buffer.from(name), 3, globals + i])
      changed = extended(section.number(), section, body, names.flat())
    } else if (id === SECTION.code) {
      changed = codeOf(section, functions, { steps: globals, stack: globals + 1 })
    }
    writer.put(id)
    writer.sized(changed)
  }
  return writer.written
}

function list<Item>(reader: WasmReader, read: () => Item): Item[] {
  return Array.from({ length: reader.number() }, read)
}

function functionType(reader: WasmReader): FunctionType {
  reader.byte()
  const parameters = reader.bytes().length
  return { parameters, result: reader.bytes()[0] ?? VOID }
}

function memoryOf(pages: number): Uint8Array {
  const writer = new WasmWriter()
  writer.put(1, 1)
  writer.number(pages)
  writer.number(pages)
  return writer.written
}

/**
 * Returns a section's list with two items appended.
 * @param reader - positioned after the old count
 */
function extended(count: number, reader: WasmReader, body: Uint8Array, items: readonly number[]): Uint8Array {
  const writer = new WasmWriter()
  writer.number(count + 2)
  writer.raw(body.subarray(reader.at))
  writer.put(...items)
  return writer.written
}

function codeOf(reader: WasmReader, functions: readonly FunctionType[], counters: Counters): Uint8Array {
  const writer = new WasmWriter()
  writer.number(reader.number())
  for (const type of functions) writer.sized(functionBody(reader.bytes(), type, counters))
  return writer.written
}

function functionBody(body: Uint8Array, { parameters, result }: FunctionType, counters: Counters): Uint8Array {
  const reader = new WasmReader(body)
  const writer = new WasmWriter()
  const groups = reader.number()
  writer.number(groups + 2)
  let variables = parameters
  for (let group = 0; group < groups; group++) {
    const from = reader.at
    variables += reader.number()
    reader.byte()
    writer.raw(reader.between(from, reader.at))
  }
  writer.put(1, F64, 1, F32)
  const code = new Rewriter(reader, counters.steps, variables)
  code.run()
  spend(writer, counters.steps, 1)
  if (code.calls) {
    const frame = FRAME + variables
    spend(writer, counters.stack, frame)
    writer.put(0x02, result)
    writer.raw(code.written)
    writer.put(0x23, counters.stack, 0x41)
    writer.constant(frame)
    writer.put(0x6a, 0x24, counters.stack, 0x0b)
  } else {
    writer.raw(code.written)
  }
  return writer.written
}

/** Emits code that subtracts from a global and traps if the result is negative. */
function spend(writer: WasmWriter, global: number, amount: number): void {
  writer.put(0x23, global, 0x41)
  writer.constant(amount)
  writer.put(0x6b, 0x24, global)
  writer.put(0x23, global, 0x41, 0, 0x48, 0x04, VOID, 0x00, 0x0b)
}

/** Rewrites the instructions of one function to add metering. */
class Rewriter {
  /** Whether the function calls other functions. */
  calls = false
  readonly #reader: WasmReader
  readonly #writer = new WasmWriter()
  readonly #steps: number
  /** Index of a 64-bit variable; the next one is a 32-bit variable. */
  readonly #spare: number
  /** Number of open blocks. */
  #depth = 0
  /** Offset of the first instruction that has not been copied yet. */
  #from: number

  constructor(reader: WasmReader, steps: number, spare: number) {
    this.#reader = reader
    this.#steps = steps
    this.#spare = spare
    this.#from = reader.at
  }

  get written(): Uint8Array {
    return this.#writer.written
  }

  run(): void {
    while (this.#depth >= 0) this.#instruction()
    this.#copyTo(this.#reader.at)
  }

  #copyTo(end: number): void {
    this.#writer.raw(this.#reader.between(this.#from, end))
    this.#from = end
  }

  #instruction(): void {
    const { at } = this.#reader
    const code = this.#reader.byte()
    if (code === 0x0f) {
      // Replace `return` with a branch, so that the epilogue after the body still runs.
      this.#copyTo(at)
      this.#writer.put(0x0c)
      this.#writer.number(this.#depth)
      this.#from = at + 1
      return
    }
    this.#skipOperands(code)
    if (code === 0x10 || code === 0x11) this.calls = true
    else if (code === 0x0b) this.#depth -= 1
    else if (code === 0x02 || code === 0x03 || code === 0x04) this.#depth += 1
    const stored = STORES_64.has(code) ? F64 : STORES_32.has(code) ? F32 : null
    if (stored !== null) {
      this.#copyTo(at)
      this.#canonicalizeNaN(stored)
    }
    if (code === 0x03) {
      this.#copyTo(this.#reader.at)
      spend(this.#writer, this.#steps, 1)
    }
  }

  /** Skips an instruction's immediate operands. */
  #skipOperands(code: number): void {
    const reader = this.#reader
    if (code === 0x0e) {
      for (let left = reader.number(); left >= 0; left--) reader.skipNumber()
    } else if (code === 0x43) {
      reader.at += 4
    } else if (code === 0x44) {
      reader.at += 8
    } else if (code === 0xfc && reader.byte() < 8) {
      return
    } else if (code === 0x40 || code > 0xc4 || (code >= 0x1c && code < 0x20) || code === 0x25) {
      throw new RangeError(`the WebAssembly module has an instruction ${code} that isn't counted`)
    } else if (code === 0x11 || (code >= 0x28 && code <= 0x3e)) {
      reader.skipNumber()
      reader.skipNumber()
    } else if (ONE_NUMBER.has(code)) {
      reader.skipNumber()
    }
  }

  /** Emits code that gives a NaN on top of the stack the sign it has on most machines. */
  #canonicalizeNaN(type: typeof F32 | typeof F64): void {
    const variable = this.#spare + (type === F64 ? 0 : 1)
    const writer = this.#writer
    writer.put(0x22)
    writer.number(variable)
    if (type === F64) writer.put(0x44, 0, 0, 0, 0, 0, 0, 0xf8, 0xff)
    else writer.put(0x43, 0, 0, 0xc0, 0xff)
    for (let i = 0; i < 2; i++) {
      writer.put(0x20)
      writer.number(variable)
    }
    writer.put(type === F64 ? 0x61 : 0x5b, 0x1b)
  }
}

const ONE_NUMBER: ReadonlySet<number> = new Set([
  0x02, 0x03, 0x04, 0x0c, 0x0d, 0x10, 0x20, 0x21, 0x22, 0x23, 0x24, 0x3f, 0x41, 0x42,
])
/** Opcodes that expose their operand's sign: store, reinterpret and copysign. */
const STORES_64: ReadonlySet<number> = new Set([0x39, 0xbd, 0xa6])
const STORES_32: ReadonlySet<number> = new Set([0x38, 0xbc, 0x98])
