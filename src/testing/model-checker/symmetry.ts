// Symmetry reduction. Nodes differ only in their names, so states that are equal after renaming count as one. Each
// interned value has one hash per permutation, and a cluster's hash is the smallest over all permutations.
import { hash } from 'node:crypto'

/** A renaming of the nodes: item i is the new index of node i. */
export type Permutation = readonly number[]

/** Number of 32-bit words in a hash. */
export const HASH_WORDS = 3

/** Returns all permutations of `count` nodes, starting with the identity. */
export function permutationsOf(count: number): readonly Permutation[] {
  if (count === 0) return [[]]
  return permutationsOf(count - 1).flatMap((shorter) =>
    Array.from({ length: count }, (_, at) => {
      const position = count - 1 - at
      return [...shorter.slice(0, position), count - 1, ...shorter.slice(position)]
    }),
  )
}

/**
 * Stores the hashes of interned values. Each value has one hash of HASH_WORDS 32-bit words for each permutation of node
 * names.
 */
export class HashTable {
  /** The hash of value i under permutation p starts at (i * permutations + p) * HASH_WORDS. */
  words: Uint32Array<ArrayBuffer>
  readonly #permutations: number
  #count = 0

  constructor(permutations: number) {
    this.#permutations = permutations
    this.words = new Uint32Array(1_024 * permutations * HASH_WORDS)
  }

  /** Adds a value and returns its id. @param texts - the value's key under each permutation */
  add(texts: readonly string[]): number {
    const start = this.#count * this.#permutations * HASH_WORDS
    if (start + this.#permutations * HASH_WORDS > this.words.length) {
      const grown = new Uint32Array(this.words.length * 2)
      grown.set(this.words)
      this.words = grown
    }
    texts.forEach((text, permutation) => {
      const digest = hash('sha256', text, 'buffer')
      for (let word = 0; word < HASH_WORDS; word++) {
        this.words[start + permutation * HASH_WORDS + word] = digest.readUInt32LE(word * 4)
      }
    })
    return this.#count++
  }
}
