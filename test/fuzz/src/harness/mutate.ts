// Mutates valid samples into fuzz inputs, using bit flips, truncation, repetition, altered length fields, boundary
// values and splices of two samples. The same random sequence produces the same input.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FuzzTarget } from './target.js'

/**
 * Maximum input size. Most inputs are much shorter, but repetition grows some so that time and memory are tested on
 * large inputs too.
 */
const MAX_INPUT_BYTES = 64 * 1024
const MAX_MUTATIONS = 6

const NUMBERS = [0, 1, 2, 127, 128, 255, 256, 0x7fff, 0x8000, 0xffff, 0x1_0000, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff]
const LARGE_NUMBERS = [2n ** 53n - 1n, 2n ** 53n, 2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 1n]
const TEXTS = [
  '-1',
  '-0',
  '1e999',
  '0x10',
  '9007199254740992',
  '18446744073709551616',
  '\r\n',
  '\u001b[2J',
  '\u009b',
  '__proto__',
  '\ufeff',
]

type Change = (input: Uint8Array, random: SimulationRandom, target: Prepared) => Uint8Array

/** A target whose samples have been generated. */
export interface Prepared {
  readonly samples: readonly Uint8Array[]
  readonly words: readonly Uint8Array[]
  readonly seal: FuzzTarget['seal']
}

export async function prepare(
  { samples, words = [], seal }: FuzzTarget,
  corpus: readonly Uint8Array[],
): Promise<Prepared> {
  return { samples: [...(await samples()), ...corpus], words: [...words, ...TEXTS].map(bytesOf), seal }
}

/** Returns one mutated input, or occasionally an unmodified sample. */
export function mutate(target: Prepared, random: SimulationRandom): Uint8Array {
  let input = new Uint8Array(random.pick(target.samples))
  const count = random.integer(0, MAX_MUTATIONS)
  for (let done = 0; done < count; done++) {
    input = new Uint8Array(random.pick(MUTATIONS)(input, random, target)).subarray(0, MAX_INPUT_BYTES)
  }
  if (target.seal !== undefined && random.chance(0.9)) target.seal(input)
  return input
}

const MUTATIONS: readonly Change[] = [
  flip,
  flip,
  setByte,
  setNumber,
  setNumber,
  cut,
  drop,
  insert,
  repeat,
  splice,
  word,
]

function flip(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const at = place(input, random)
  if (at < input.length) input[at] = (input[at] as number) ^ (1 << random.integer(0, 7))
  return input
}

function setByte(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const at = place(input, random)
  if (at < input.length) input[at] = random.integer(0, 255)
  return input
}

/**
 * Writes a boundary value. Lengths, counts and indexes are integers of one to eight bytes in either byte order, or
 * varints.
 */
function setNumber(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const size = random.pick([1, 2, 4, 4, 8])
  if (input.length < size) return input
  const at = random.integer(0, input.length - size)
  const near = BigInt(random.pick(NUMBERS)) + BigInt(random.integer(-1, 1))
  const value = size === 8 && random.chance(0.5) ? random.pick(LARGE_NUMBERS) : near
  const bytes = new DataView(new ArrayBuffer(8))
  bytes.setBigUint64(0, BigInt.asUintN(64, value))
  const number = new Uint8Array(bytes.buffer).subarray(8 - size)
  input.set(random.chance(0.8) ? number : number.reverse(), at)
  return input
}

function cut(input: Uint8Array, random: SimulationRandom): Uint8Array {
  return input.subarray(0, place(input, random))
}

function drop(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const [from, to] = range(input, random)
  return joined(input.subarray(0, from), input.subarray(to))
}

function insert(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const at = place(input, random)
  const bytes = Uint8Array.from({ length: random.integer(1, 16) }, () => random.integer(0, 255))
  return joined(input.subarray(0, at), bytes, input.subarray(at))
}

/** Repeats a random range: usually twice, occasionally enough times to make the input large. */
function repeat(input: Uint8Array, random: SimulationRandom): Uint8Array {
  const [from, to] = range(input, random)
  if (from === to) return input
  const most = Math.floor(MAX_INPUT_BYTES / (to - from))
  const times = random.chance(0.05) ? random.integer(1, most) : 2
  const piece = input.subarray(from, to)
  return joined(input.subarray(0, from), ...Array.from({ length: times }, () => piece), input.subarray(to))
}

function splice(input: Uint8Array, random: SimulationRandom, { samples }: Prepared): Uint8Array {
  const other = random.pick(samples)
  return joined(input.subarray(0, place(input, random)), other.subarray(place(other, random)))
}

function word(input: Uint8Array, random: SimulationRandom, { words }: Prepared): Uint8Array {
  const [from, to] = range(input, random)
  return joined(input.subarray(0, from), random.pick(words), input.subarray(random.chance(0.5) ? from : to))
}

function place(input: Uint8Array, random: SimulationRandom): number {
  return random.integer(0, input.length)
}

/** Picks a random byte range. Short and long ranges are equally likely. */
function range(input: Uint8Array, random: SimulationRandom): readonly [from: number, to: number] {
  const from = place(input, random)
  const longest = random.chance(0.5) ? 8 : input.length
  return [from, Math.min(input.length, from + random.integer(0, longest))]
}

function joined(...parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts)
}

function bytesOf(word: string | Uint8Array): Uint8Array {
  return typeof word === 'string' ? new TextEncoder().encode(word) : word
}
