// The keys and values of the run. A value follows from its key and version, so a member can check every byte of it,
// and only versions are sent to the model.
import { createCipheriv, createHash } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'

/** A key, and the number of the batch that wrote its value, or else MISSING or DAMAGED. */
export type Versioned = readonly [key: string, version: number]
type Entry = readonly [key: string, value: Buffer | undefined]

export const MISSING = 0
export const DAMAGED = -1

const VERSION_BYTES = 4
const SMALL_BYTES = 64
const MAX_ITEM_BYTES = 16 * 1024
export const MEAN_ITEM_BYTES: number = MAX_ITEM_BYTES / 2
const ZEROS = Buffer.alloc(VERSION_BYTES + MAX_ITEM_BYTES)
/** Generating a large write in one turn of the event loop could cause an election on a busy machine. */
const MAX_TURN_BYTES = 1024 * 1024
let bytesInTurn = 0

/** The keys with each of these two prefixes are in a database of their own. */
export const WATCHED = 'watched/'
export const BULK = 'bulk/'
export const EXPIRING: string = `${WATCHED}expiring/`

const padded = (number: number): string => String(number).padStart(9, '0')

/** The key whose version is the number of a writer's last batch. These keys sort first. */
export const counterKey = (writer: number): string => `counter/${writer}`
export const itemKey = (writer: number, item: number): string => `item/${writer}/${padded(item)}`
export const queuePrefix = (writer: number): string => `queue/${writer}/`
export const queueKey = (writer: number, position: number): string => queuePrefix(writer) + padded(position)
/** Returns a key whose values have the given size. */
export const sizedKey = (name: string, sizeBytes: number): string => `${name}#${sizeBytes}`

const statedBytesOf = (key: string): number => Number(key.split('#')[1] ?? SMALL_BYTES)

/**
 * Returns an allocator for the values of one batch. Those of `sizedKey` share one block, which goes back to the system
 * when it is freed. glibc would keep thousands of separate ones, and that would look like a leak of the library.
 */
export function allocatorFor(writes: readonly Versioned[]): (key: string, sizeBytes: number) => Buffer {
  const sized = writes.filter(([key, version]) => version !== MISSING && key.includes('#'))
  const block = Buffer.allocUnsafe(sized.reduce((sum, [key]) => sum + statedBytesOf(key), 0))
  let end = 0
  return (key, sizeBytes) =>
    key.includes('#') ? block.subarray(end, (end += sizeBytes)) : Buffer.allocUnsafe(sizeBytes)
}

/** Returns the version, followed by incompressible bytes. */
export async function valueOf([key, version]: Versioned, allocate?: ReturnType<typeof allocatorFor>): Promise<Buffer> {
  const digest = createHash('sha256').update(`${key}@${version}`).digest()
  const sizeBytes = key.startsWith('item/')
    ? VERSION_BYTES + (digest.readUInt32BE() % MAX_ITEM_BYTES)
    : statedBytesOf(key)
  const cipher = createCipheriv('aes-256-ctr', digest, ZEROS.subarray(0, 16))
  const value = allocate?.(key, sizeBytes) ?? Buffer.allocUnsafe(sizeBytes)
  for (let offset = 0; offset < sizeBytes; offset += ZEROS.length) {
    bytesInTurn += cipher.update(ZEROS.subarray(0, sizeBytes - offset)).copy(value, offset)
    if (bytesInTurn < MAX_TURN_BYTES) continue
    bytesInTurn = 0
    await nextTurn()
  }
  value.writeUInt32BE(version)
  return value
}

/** Returns the version of a value that was read; DAMAGED if no version of this key has these bytes. */
export async function versionOf(key: string, value: Buffer | undefined): Promise<number> {
  if (value === undefined) return MISSING
  const version = value.length < VERSION_BYTES ? MISSING : value.readUInt32BE()
  return version !== MISSING && value.equals(await valueOf([key, version])) ? version : DAMAGED
}

export async function versionsOf(entries: Iterable<Entry> | AsyncIterable<Entry>): Promise<Versioned[]> {
  const versions: Versioned[] = []
  for await (const [key, value] of entries) versions.push([key, await versionOf(key, value)])
  return versions
}

export function describeVersion(version: number): string {
  if (version === DAMAGED) return 'a value that was never written'
  return version === MISSING ? 'no value' : `the value of batch ${version}`
}
