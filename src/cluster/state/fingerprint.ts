// An incrementally updated, order-independent hash of a set of records: equal sets have equal fingerprints, however
// they were built.

export class Fingerprint {
  #sum = 0

  get text(): string {
    return this.#sum.toString(16)
  }

  add(...fields: readonly (string | number)[]): void {
    this.#sum = (this.#sum + markOf(fields)) >>> 0
  }

  remove(...fields: readonly (string | number)[]): void {
    this.#sum = (this.#sum - markOf(fields)) >>> 0
  }
}

const PRIME = 0x01000193
const LOW_HALF = 1e8

/**
 * Hashes the fields' text, separated by zeros, with 32-bit FNV-1a. A final mixing step makes the sums of similar
 * records differ.
 */
function markOf(fields: readonly (string | number)[]): number {
  let mark = 0x811c9dc5 | 0
  for (let at = 0; at < fields.length; at++) {
    if (at > 0) mark = Math.imul(mark, PRIME)
    const field = fields[at] as string | number
    mark = typeof field === 'string' ? withText(mark, field) : withNumber(mark, field)
  }
  mark = Math.imul(mark ^ (mark >>> 15), 0x85ebca6b)
  return (mark ^ (mark >>> 13)) >>> 0
}

function withText(before: number, text: string): number {
  let mark = before
  for (let at = 0; at < text.length; at++) mark = Math.imul(mark ^ text.charCodeAt(at), PRIME)
  return mark
}

/**
 * Hashes a number as its decimal text. V8 stringifies small integers much faster, so a large one is converted in two
 * halves.
 */
function withNumber(mark: number, number: number): number {
  if (number < LOW_HALF || !Number.isSafeInteger(number)) return withText(mark, `${number}`)
  const high = Math.floor(number / LOW_HALF)
  return withText(withText(mark, `${high | 0}`), `${(number - high * LOW_HALF) | 0}`.padStart(8, '0'))
}
