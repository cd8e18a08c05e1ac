// Codec for the payload of a configuration entry (§6). This is the only entry type that the core must parse, so it has
// its own self-contained format. Strings are UTF-16 code units, numbers are big-endian, and flags mark which optional
// fields follow.
//
// A configuration has exactly one encoding. With an external codec, two nodes could disagree.
import { configurationProblem, MAX_MEMBERS } from './configuration.js'
import type { Configuration, Member } from './types.js'

/**
 * Format numbers of an encoded configuration, stored in byte 0; never change their meaning. In the `VERSIONED` format,
 * the state machine version follows that byte.
 */
const PLAIN = 1
const VERSIONED = 2
/** Length of a store id, in UTF-16 code units. */
const STORE_ID_LENGTH = 32
/**
 * Size limit for decoding. Larger than any valid configuration, even with both lists full and every optional field set.
 */
const MAX_BYTES = 2 * MAX_MEMBERS * 8 * 1024
const HALF = 0x1_0000_0000
const HAS_STORE = 1
const HAS_ADDED_AT = 2
const HAS_METADATA = 4

/** Encodes a configuration as the payload of a configuration entry. */
export function encodeConfiguration({ members, votersOutgoing, stateVersion = 1 }: Configuration): Uint8Array {
  // The `PLAIN` format has no version field, and stands for state machine version 1.
  const bytes: number[] = [stateVersion === 1 ? PLAIN : VERSIONED]
  if (stateVersion !== 1) number32(bytes, stateVersion)
  for (const list of [members, votersOutgoing]) {
    number16(bytes, list.length)
    for (const member of list) writeMember(bytes, member)
  }
  return Uint8Array.from(bytes)
}

/**
 * Returns an upper bound for the encoded size of a configuration, allowing for every member's store id and any state
 * machine version.
 */
export function largestConfigurationBytes({ members, votersOutgoing }: Configuration): number {
  const bound = (member: Member): Member => ({ ...member, storeId: ' '.repeat(STORE_ID_LENGTH), addedAt: 0 })
  const all = members.map(bound)
  const outgoing = votersOutgoing.map(bound)
  return encodeConfiguration({ members: all, votersOutgoing: outgoing, stateVersion: HALF - 1 }).length
}

/** Decodes the output of `encodeConfiguration`. Returns null for malformed or oversized input. */
export function decodeConfiguration(data: Uint8Array): Configuration | null {
  if (data.length > MAX_BYTES) return null
  const reader = new Reader(data)
  const form = reader.byte()
  if (form !== PLAIN && form !== VERSIONED) return null
  const stateVersion = form === VERSIONED ? reader.number32() : 1
  const members = readMembers(reader)
  const votersOutgoing = readMembers(reader)
  if (!reader.isDone || (form === VERSIONED && stateVersion < 2)) return null
  return stateVersion === 1 ? { members, votersOutgoing } : { members, votersOutgoing, stateVersion }
}

/** Decodes and validates a configuration entry's payload. Returns the configuration or a description of the problem. */
export function readConfiguration(
  data: Uint8Array,
): { readonly configuration: Configuration } | { readonly problem: string } {
  const configuration = decodeConfiguration(data)
  if (configuration === null) return { problem: 'it is not a valid member list' }
  const problem = configurationProblem(configuration)
  return problem === null ? { configuration } : { problem }
}

function writeMember(bytes: number[], { id, address, suffrage, storeId, addedAt, metadata }: Member): void {
  const has = (value: unknown, flag: number): number => (value === undefined ? 0 : flag)
  bytes.push(suffrage === 'voter' ? 1 : 0)
  bytes.push(has(storeId, HAS_STORE) | has(addedAt, HAS_ADDED_AT) | has(metadata, HAS_METADATA))
  text(bytes, id)
  text(bytes, address)
  if (storeId !== undefined) text(bytes, storeId)
  if (addedAt !== undefined) {
    number32(bytes, Math.floor(addedAt / HALF))
    number32(bytes, addedAt % HALF)
  }
  if (metadata === undefined) return
  const metadataFields = Object.entries(metadata).sort(([one], [other]) => (one < other ? -1 : 1))
  number16(bytes, metadataFields.length)
  for (const [name, value] of metadataFields) {
    text(bytes, name)
    text(bytes, value)
  }
}

function readMembers(reader: Reader): Member[] {
  const count = reader.number16()
  const members: Member[] = []
  if (count > MAX_MEMBERS) reader.fail()
  for (let at = 0; at < count && !reader.hasFailed; at++) members.push(readMember(reader))
  return members
}

function readMember(reader: Reader): Member {
  const vote = reader.byte()
  const flags = reader.byte()
  if (vote > 1 || flags > (HAS_STORE | HAS_ADDED_AT | HAS_METADATA)) reader.fail()
  const suffrage = vote === 1 ? 'voter' : 'learner'
  const id = reader.text()
  const address = reader.text()
  const member = { id, address, suffrage } as const
  const store = (flags & HAS_STORE) === 0 ? {} : { storeId: reader.text() }
  const added = (flags & HAS_ADDED_AT) === 0 ? {} : { addedAt: reader.integer() }
  const metadataFields = (flags & HAS_METADATA) === 0 ? {} : { metadata: readMetadata(reader) }
  return { ...member, ...metadataFields, ...store, ...added }
}

/**
 * Reads a member's metadata. Keys must be sorted, so that equal metadata has equal bytes. Uses `defineProperty`,
 * because a key may be `__proto__` (H103).
 */
function readMetadata(reader: Reader): Record<string, string> {
  const metadata: Record<string, string> = {}
  const count = reader.number16()
  let previous: string | null = null
  for (let at = 0; at < count && !reader.hasFailed; at++) {
    const name = reader.text()
    const value = reader.text()
    if (previous !== null && name <= previous) reader.fail()
    previous = name
    Object.defineProperty(metadata, name, { value, enumerable: true, writable: true, configurable: true })
  }
  return metadata
}

function number16(bytes: number[], value: number): void {
  bytes.push(value >>> 8, value & 0xff)
}

function number32(bytes: number[], value: number): void {
  number16(bytes, value >>> 16)
  number16(bytes, value & 0xffff)
}

function text(bytes: number[], value: string): void {
  number16(bytes, value.length)
  for (let at = 0; at < value.length; at++) number16(bytes, value.charCodeAt(at))
}

/** Byte reader that never throws. Reading past the end returns zeros and sets `hasFailed`. */
class Reader {
  readonly #data: Uint8Array
  #at = 0
  hasFailed = false

  constructor(data: Uint8Array) {
    this.#data = data
  }

  /** Whether all reads succeeded and consumed the whole input. */
  get isDone(): boolean {
    return !this.hasFailed && this.#at === this.#data.length
  }

  fail(): void {
    this.hasFailed = true
  }

  byte(): number {
    const value = this.#data[this.#at]
    this.#at += 1
    if (value === undefined) this.fail()
    return value ?? 0
  }

  number16(): number {
    return this.byte() * 0x100 + this.byte()
  }

  number32(): number {
    return this.number16() * 0x1_0000 + this.number16()
  }

  integer(): number {
    const value = this.number32() * HALF + this.number32()
    if (!Number.isSafeInteger(value)) this.fail()
    return value
  }

  text(): string {
    let value = ''
    const length = this.number16()
    for (let at = 0; at < length && !this.hasFailed; at++) value += String.fromCharCode(this.number16())
    return value
  }
}
