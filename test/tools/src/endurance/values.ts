// The keys and values of the run. A value follows from its key and version, so a member can check every byte of it,
// and only versions are sent to the model.
import { createCipheriv, createHash } from 'node:crypto'

/** A key, and the number of the batch that wrote its value, or else MISSING or DAMAGED. */
export type Versioned = readonly [key: string, version: number]

export const MISSING = 0
export const DAMAGED = -1

const VERSION_BYTES = 4
const SMALL_BYTES = 64
const MAX_ITEM_BYTES = 16 * 1024
export const MEAN_ITEM_BYTES: number = MAX_ITEM_BYTES / 2
const ZEROS = Buffer.alloc(VERSION_BYTES + MAX_ITEM_BYTES)

const padded = (number: number): string => String(number).padStart(9, '0')

/** The key whose version is the number of a writer's last batch. These keys sort first. */
export const counterKey = (writer: number): string => `counter/${writer}`
export const itemKey = (writer: number, item: number): string => `item/${writer}/${padded(item)}`
export const queuePrefix = (writer: number): string => `queue/${writer}/`
export const queueKey = (writer: number, position: number): string => queuePrefix(writer) + padded(position)

/** Returns the version, followed by incompressible bytes. */
export function valueOf([key, version]: Versioned): Buffer {
  const digest = createHash('sha256').update(`${key}@${version}`).digest()
  const sizeBytes = key.startsWith('item/') ? VERSION_BYTES + (digest.readUInt32BE() % MAX_ITEM_BYTES) : SMALL_BYTES
  const value = createCipheriv('aes-256-ctr', digest, ZEROS.subarray(0, 16)).update(ZEROS.subarray(0, sizeBytes))
  value.writeUInt32BE(version)
  return value
}

/** Returns the version of a value that was read; DAMAGED if no version of this key has these bytes. */
export function versionOf(key: string, value: Buffer | undefined): number {
  if (value === undefined) return MISSING
  const version = value.length < VERSION_BYTES ? MISSING : value.readUInt32BE()
  return version !== MISSING && value.equals(valueOf([key, version])) ? version : DAMAGED
}

export function describeVersion(version: number): string {
  if (version === DAMAGED) return 'a value that was never written'
  return version === MISSING ? 'no value' : `the value of batch ${version}`
}
