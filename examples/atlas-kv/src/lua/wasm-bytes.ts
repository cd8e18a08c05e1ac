// Reads and writes the numbers and sections of a WebAssembly module. Source: the WebAssembly specification, chapter "Binary Format".

export class WasmReader {
  readonly #bytes: Uint8Array
  at: number

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes
    this.at = at
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length
  }

  byte(): number {
    const value = this.#bytes[this.at++]
    if (value === undefined) throw new RangeError('the WebAssembly module ends too early')
    return value
  }

  /** Reads an unsigned LEB128 integer of up to 32 bits. */
  number(): number {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.byte()
      value += (byte % 128) * scale
      if (byte < 128) return value
    }
  }

  /** Skips a signed or unsigned LEB128 integer of any length. */
  skipNumber(): void {
    while (this.byte() >= 128);
  }

  /** Reads a length-prefixed byte sequence. */
  bytes(): Uint8Array {
    const length = this.number()
    this.at += length
    return this.#bytes.subarray(this.at - length, this.at)
  }

  between(from: number, end: number): Uint8Array {
    return this.#bytes.subarray(from, end)
  }
}

export class WasmWriter {
  #bytes = Buffer.allocUnsafe(1024)
  #length = 0

  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length)
  }

  put(...bytes: readonly number[]): void {
    this.#reserve(bytes.length)
    for (const byte of bytes) this.#bytes[this.#length++] = byte
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#length)
    this.#length += bytes.length
  }

  number(value: number): void {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.put((rest % 128) + 128)
    this.put(rest)
  }

  /**
   * Writes an instruction's constant operand as signed LEB128.
   * @param value - must not be negative
   */
  constant(value: number): void {
    let rest = value
    for (; rest >= 64; rest = Math.floor(rest / 128)) this.put((rest % 128) + 128)
    this.put(rest)
  }

  sized(bytes: Uint8Array): void {
    this.number(bytes.length)
    this.raw(bytes)
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return
    const larger = Buffer.allocUnsafe(2 * (this.#length + count))
    larger.set(this.written)
    this.#bytes = larger
  }
}
