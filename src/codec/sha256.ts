// SHA-256 (FIPS 180-4) for modules that also run in a browser. Used to detect corruption, not to protect secrets. Uses
// Node's much faster implementation where available. The fallback is plain JavaScript, because the browser's API is
// asynchronous, and answers at moments that the simulator can't control.

/** The first 32 bits of the fractional parts of the cube roots of the first 64 primes. */
const ROUND_CONSTANTS: Uint32Array = fractions(64, 1 / 3)
/** The first 32 bits of the fractional parts of the square roots of the first 8 primes. */
const INITIAL_STATE: Uint32Array = fractions(8, 1 / 2)
const BLOCK_BYTES = 64
const LENGTH_BYTES = 8

interface Hash {
  update(bytes: Uint8Array): unknown
  digest(): Uint8Array
}

const createPlatformHash: (() => Hash) | null = nativeHashFactory()
const hashInOneCall = createPlatformHash && globalThis.process.getBuiltinModule('node:crypto').hash

/** An incremental SHA-256. */
export class Sha256 {
  readonly #hash: Hash = createPlatformHash?.() ?? new PlainSha256()

  /** Adds `bytes` to the hash. Keeps no reference to them. */
  update(bytes: Uint8Array): this {
    this.#hash.update(bytes)
    return this
  }

  /** Returns the 32-byte digest. The object can't be used afterwards. */
  digest(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#hash.digest())
  }
}

/** Returns the 32-byte SHA-256 digest of `bytes`. */
export function sha256(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Sha256().update(bytes).digest()
}

/** Returns the SHA-256 digest of a text, in Base64. Node does that without buffers, which is ten times as fast. */
export function sha256OfText(text: string): string {
  return hashInOneCall?.('sha256', text, 'base64') ?? sha256(new TextEncoder().encode(text)).toBase64()
}

/**
 * Returns a factory for Node's SHA-256, or null if unavailable. Avoids an import, which would break browser bundlers.
 */
function nativeHashFactory(): (() => Hash) | null {
  try {
    const crypto = globalThis.process?.getBuiltinModule?.('node:crypto')
    const create = () => crypto.createHash('sha256')
    create()
    return create
  } catch {
    return null
  }
}

/** SHA-256 in plain JavaScript, for platforms without `node:crypto`. */
export class PlainSha256 implements Hash {
  readonly #state: Uint32Array<ArrayBuffer> = INITIAL_STATE.slice()
  readonly #words: Uint32Array<ArrayBuffer> = new Uint32Array(64)
  readonly #block: Uint8Array<ArrayBuffer> = new Uint8Array(BLOCK_BYTES)
  readonly #view: DataView = new DataView(this.#block.buffer)
  #length = 0
  #filled = 0

  /** Adds `bytes` to the hash. Keeps no reference to them. */
  update(bytes: Uint8Array): this {
    this.#length += bytes.byteLength
    let offset = 0
    while (offset < bytes.byteLength) {
      const taken = Math.min(BLOCK_BYTES - this.#filled, bytes.byteLength - offset)
      this.#block.set(bytes.subarray(offset, offset + taken), this.#filled)
      this.#filled += taken
      offset += taken
      if (this.#filled === BLOCK_BYTES) this.#compress()
    }
    return this
  }

  /** Returns the 32-byte digest. The object can't be used afterwards. */
  digest(): Uint8Array<ArrayBuffer> {
    const bits = this.#length * 8
    this.#block[this.#filled++] = 0x80
    this.#block.fill(0, this.#filled)
    if (this.#filled > BLOCK_BYTES - LENGTH_BYTES) {
      this.#compress()
      this.#block.fill(0)
    }
    this.#view.setUint32(BLOCK_BYTES - LENGTH_BYTES, Math.floor(bits / 0x1_0000_0000))
    this.#view.setUint32(BLOCK_BYTES - 4, bits % 0x1_0000_0000)
    this.#compress()
    const digest = new Uint8Array(32)
    const view = new DataView(digest.buffer)
    this.#state.forEach((word, i) => {
      view.setUint32(i * 4, word)
    })
    return digest
  }

  #compress(): void {
    const words = this.#words
    for (let i = 0; i < 16; i++) words[i] = this.#view.getUint32(i * 4)
    for (let i = 16; i < 64; i++) {
      const early = word(words, i - 15)
      const late = word(words, i - 2)
      const mixedEarly = rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3)
      const mixedLate = rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10)
      words[i] = word(words, i - 16) + mixedEarly + word(words, i - 7) + mixedLate
    }
    mix(this.#state, words)
    this.#filled = 0
  }
}

/** Runs the 64 rounds over one block (FIPS 180-4 §6.2.2, steps 2 to 4, with the standard's variable names). */
function mix(state: Uint32Array, words: Uint32Array): void {
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = state
  for (let i = 0; i < 64; i++) {
    const choice = (e & f) ^ (~e & g)
    const first =
      h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + choice + word(ROUND_CONSTANTS, i) + word(words, i)
    const majority = (a & b) ^ (a & c) ^ (b & c)
    const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + majority
    h = g
    g = f
    f = e
    e = (d + first) | 0
    d = c
    c = b
    b = a
    a = (first + second) | 0
  }
  const sums = [a, b, c, d, e, f, g, h]
  sums.forEach((sum, i) => {
    state[i] = word(state, i) + sum
  })
}

function word(words: Uint32Array, i: number): number {
  return words[i] ?? 0
}

function rotate(value: number, by: number): number {
  return (value >>> by) | (value << (32 - by))
}

function fractions(count: number, power: number): Uint32Array<ArrayBuffer> {
  const result = new Uint32Array(count)
  for (let found = 0, candidate = 2; found < count; candidate++) {
    if (!isPrime(candidate)) continue
    result[found++] = Math.floor((candidate ** power % 1) * 0x1_0000_0000)
  }
  return result
}

function isPrime(candidate: number): boolean {
  for (let divisor = 2; divisor * divisor <= candidate; divisor++) if (candidate % divisor === 0) return false
  return true
}
