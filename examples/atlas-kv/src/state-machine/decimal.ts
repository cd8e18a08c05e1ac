// INCRBYFLOAT as Redis computes it on x86: numbers with a 64-bit significand, printed with up to 17 decimals. Uses
// integer arithmetic, because the digits must be identical on every machine.
import type { KvResult } from './command.js'
import type { ByteString } from './byte-string.js'
import { type StoredValue, valueBytes } from './stored-value.js'

/** A binary floating-point number: `units × 2^exponent`. */
interface Binary {
  readonly units: bigint
  readonly exponent: number
}

const PRECISION = 64
const MIN_EXPONENT = -16_445
/** Numbers are below 2^MAX_BITS. */
const MAX_BITS = 16_384
/** Maximum length of a number's text, in bytes. */
const MAX_TEXT = 5 * 1024 - 1
/** Beyond this exponent, every number is zero or infinite regardless of its digits. */
const MAX_POWER_OF_TEN = 20_000
const DECIMALS = 17
const SUM_STEPS = 30
const POWER_STEPS = 1_250
const NUMBER = /^([+-]?)(?:(\d+)(?:\.(\d*))?|\.(\d+))(?:e([+-]?\d+))?$/i
const HEXADECIMAL = /^([+-]?)0x(?:([\da-f]+)(?:\.([\da-f]*))?|\.([\da-f]+))(?:p([+-]?\d+))?$/i
const INFINITE = /^([+-]?)inf(?:inity)?$/i

type Parsed = Binary | 'infinite' | null

/** Returns whether Redis accepts the text as a number. */
export function isDecimal(text: ByteString): boolean {
  return parsed(text) !== null
}

/**
 * Returns the cost of an addition, relative to a single-key command. A short text with an exponent may expand to
 * thousands of digits.
 */
export function stepsToAdd(value: StoredValue, by: ByteString): number {
  if (value.length > MAX_TEXT || by.length > MAX_TEXT) return 0
  return [textOf(value), by].reduce(
    (sum, text) => sum + text.length / 2 + (/[ep]/i.test(text) ? POWER_STEPS : 0),
    SUM_STEPS,
  )
}

/** Returns the sum as text, or a failure. */
export function addDecimal(value: StoredValue, by: ByteString): string | Extract<KvResult, { failure: unknown }> {
  if (value.length > MAX_TEXT) return { failure: 'notFloat' }
  const one = parsed(textOf(value))
  const other = parsed(by)
  if (one === null || other === null) return { failure: 'notFloat' }
  if (one === 'infinite' || other === 'infinite') return { failure: 'notFinite' }
  const exponent = Math.min(one.exponent, other.exponent)
  const unitsOf = (binary: Binary): bigint => binary.units << BigInt(binary.exponent - exponent)
  const units = unitsOf(one) + unitsOf(other)
  const sum = exponent < 0 ? rounded(units, 1n << BigInt(-exponent)) : rounded(units << BigInt(exponent), 1n)
  return sum === 'infinite' ? { failure: 'notFinite' } : printed(sum)
}

function textOf(value: StoredValue): ByteString {
  return typeof value === 'string' ? value : String.fromCharCode(...valueBytes(value))
}

function parsed(text: ByteString): Parsed {
  if (text.length > MAX_TEXT) return null
  if (INFINITE.test(text)) return 'infinite'
  const decimal = NUMBER.exec(text)
  const [, sign = '', whole = '', part = '', onlyPart = '', power = '0'] = decimal ?? HEXADECIMAL.exec(text) ?? []
  const digits = whole + part + onlyPart
  if (digits === '') return null
  const places = part.length + onlyPart.length
  const units = BigInt(decimal === null ? `0x${digits}` : digits) * (sign === '-' ? -1n : 1n)
  if (units === 0n) return { units, exponent: 0 }
  const exponent = Number(power) - (decimal === null ? 4 * places : places)
  // Redis also rejects out-of-range values as not a number.
  if (Math.abs(exponent) > MAX_POWER_OF_TEN) return null
  const scale = (decimal === null ? 2n : 10n) ** BigInt(Math.abs(exponent))
  const binary = exponent < 0 ? rounded(units, scale) : rounded(units * scale, 1n)
  return binary === 'infinite' || binary.units === 0n ? null : binary
}

/** Rounds a fraction to the nearest representable number, ties to even. */
function rounded(numerator: bigint, denominator: bigint): Binary | 'infinite' {
  if (numerator === 0n) return { units: 0n, exponent: 0 }
  const negative = numerator < 0n
  const size = negative ? -numerator : numerator
  // Compute one or two more quotient bits than are kept, so that the discarded part can decide the rounding.
  const wanted = bitsOf(size) - bitsOf(denominator) - PRECISION - 1
  const exponent = Math.max(wanted, MIN_EXPONENT - 1)
  const above = exponent < 0 ? size << BigInt(-exponent) : size
  const below = exponent < 0 ? denominator : denominator << BigInt(exponent)
  const quotient = above / below
  const isExact = above % below === 0n
  const cut = Math.max(bitsOf(quotient) - PRECISION, MIN_EXPONENT - exponent)
  const half = 1n << BigInt(cut - 1)
  const kept = quotient >> BigInt(cut)
  const rest = quotient - (kept << BigInt(cut))
  const isUp = rest > half || (rest === half && (!isExact || kept % 2n === 1n))
  const units = isUp ? kept + 1n : kept
  if (bitsOf(units) + exponent + cut > MAX_BITS) return 'infinite'
  return { units: negative ? -units : units, exponent: exponent + cut }
}

function bitsOf(value: bigint): number {
  return value.toString(2).length
}

function printed({ units, exponent }: Binary): string {
  const negative = units < 0n
  const size = negative ? -units : units
  const scaled = size * 10n ** BigInt(DECIMALS)
  const digits = (exponent < 0 ? halfEven(scaled, BigInt(-exponent)) : scaled << BigInt(exponent))
    .toString()
    .padStart(DECIMALS + 1, '0')
  const whole = digits.slice(0, -DECIMALS)
  const part = digits.slice(-DECIMALS).replace(/0+$/, '')
  const text = part === '' ? whole : `${whole}.${part}`
  return negative && text !== '0' ? `-${text}` : text
}

/** Returns `value / 2^bits`, rounded to the nearest integer, ties to even. */
function halfEven(value: bigint, bits: bigint): bigint {
  const kept = value >> bits
  const rest = value - (kept << bits)
  const half = 1n << (bits - 1n)
  return rest > half || (rest === half && kept % 2n === 1n) ? kept + 1n : kept
}
