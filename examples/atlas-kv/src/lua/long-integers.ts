// 64-bit C integers as in Redis on x86-64: printing, parsing, and conversion from Lua numbers.

const SIGNED_END = 2 ** 63
const UNSIGNED_END = 2 ** 64
const UNSIGNED_MAX = 2n ** 64n - 1n
const RADIXES: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 }

/** A printf conversion specification: the part after the `%`. */
export interface Conversion {
  readonly flags: string
  readonly width: number
  /** Null if no precision is specified. */
  readonly precision: number | null
  readonly letter: string
}

/** Rounds towards zero. NaN and values that are too large become the minimum. */
export function longOf(value: number): number {
  return Math.abs(value) < SIGNED_END ? Math.trunc(value) : -SIGNED_END
}

/** Returns whether this is an integer conversion that would print a different result with 32 bits. */
export function needsLong(letter: string, value: number): boolean {
  if (!Object.hasOwn(RADIXES, letter)) return false
  return isSigned(letter) ? !(Math.abs(value) < 2 ** 31) : !(value > -1 && value < 2 ** 32)
}

/** Formats a value like printf with `%ld` and the other long conversions. */
export function printLong(value: number, { flags, width, precision, letter }: Conversion): string {
  const long = isSigned(letter) ? BigInt(longOf(value)) : unsignedOf(value)
  const isAlternate = flags.includes('#')
  const all = long === 0n && precision === 0 ? '' : (long < 0n ? -long : long).toString(RADIXES[letter])
  let digits = (letter === 'X' ? all.toUpperCase() : all).padStart(precision ?? 0, '0')
  if (isAlternate && letter === 'o' && !digits.startsWith('0')) digits = `0${digits}`
  let prefix = ''
  if (isSigned(letter)) prefix = long < 0n ? '-' : (['+', ' '].find((sign) => flags.includes(sign)) ?? '')
  else if (isAlternate && RADIXES[letter] === 16 && long !== 0n) prefix = `0${letter}`
  if (flags.includes('-')) return (prefix + digits).padEnd(width)
  if (flags.includes('0') && precision === null) return prefix + digits.padStart(width - prefix.length, '0')
  return (prefix + digits).padStart(width)
}

/** Parses like strtoul. The text must already be known to be a valid number in that base. */
export function readLong(text: string, base: number): number {
  const [, sign, digits = ''] = (base === 16 ? /^\s*([-+]?)(?:0x)?(\w*)/i : /^\s*([-+]?)(\w*)/).exec(text) ?? []
  let long = 0n
  for (const digit of digits.replace(/^0+/, '')) {
    long = long * BigInt(base) + BigInt(Number.parseInt(digit, 36))
    if (long > UNSIGNED_MAX) return UNSIGNED_END
  }
  return Number(sign === '-' ? BigInt.asUintN(64, -long) : long)
}

function isSigned(letter: string): boolean {
  return letter === 'd' || letter === 'i'
}

function unsignedOf(value: number): bigint {
  if (value >= UNSIGNED_END) return 0n
  return BigInt.asUintN(64, BigInt(value >= SIGNED_END ? value : longOf(value)))
}
