// Encodes keys and values as JSON. Valid UTF-8 is sent as text; other bytes are sent as base64, with a field that names
// the encoding.
import { bytesOf } from '../state-machine/bytes.js'
import type { ByteString } from '../state-machine/byte-string.js'
import { type KvEntry, NEVER, valueBytes } from '../state-machine/stored-value.js'

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function keyJson(key: ByteString): object {
  const bytes = bytesOf(key)
  const text = textOf(bytes)
  return text === null ? { key: base64(bytes), keyEncoding: 'base64' } : { key: text }
}

export function valueJson({ value: stored, index, expireAt }: KvEntry): object {
  const value = valueBytes(stored)
  const expiresAt = expireAt === NEVER ? null : new Date(expireAt).toISOString()
  const text = textOf(value)
  return text === null
    ? { value: base64(value), encoding: 'base64', index, expiresAt }
    : { value: text, index, expiresAt }
}

function textOf(bytes: Uint8Array): string | null {
  try {
    return UTF8.decode(bytes)
  } catch {
    return null
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
