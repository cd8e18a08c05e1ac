// What the layers know about V8's heap: its limit, how much is free, and what decoding JSON takes.
import { isAscii } from 'node:buffer'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { resourceLimits } from 'node:worker_threads'

const MIB = 1024 * 1024
/** The share of the heap that may be occupied, and the share of live data above which V8 soon aborts the process. */
const MAX_SHARE = { occupied: 0.95, live: 0.8 }
const [QUOTE, BACKSLASH, COLON] = Buffer.from('"\\:')
/** What V8 allocates for each character of JSON that begins an object, an array, a further member or a fraction. */
const JSON_BYTES = Object.assign(new Uint8Array(256), { 0x7b: 32, 0x5b: 48, 0x2c: 8, 0x2e: 16 })

/** Returns the size that `--max-old-space-size` or `--max-semi-space-size` gives, in bytes; NaN without that flag. */
export function spaceFlag(space: 'old' | 'semi'): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').replaceAll('_', '-')
  return MIB * Number(new RegExp(`^.*--max-${space}-space-size=(\\d+)`).exec(flags)?.[1])
}

/** Returns whether the heap has space for this many more bytes. If it seems full, collects the garbage first. */
export function fitsInHeap(sizeBytes: number): boolean {
  // Bun has no heap limit.
  if ('bun' in process.versions) return true
  // The reported limit includes three semi-spaces, which by default take up to 1/32 of the old space or 64 MiB each.
  const total = getHeapStatistics().heap_size_limit
  const old = spaceFlag('old') || MIB * (resourceLimits.maxOldGenerationSizeMb ?? 0)
  const limit = Math.min(total, old || total - 3 * (spaceFlag('semi') || Math.min(total / 35, 64 * MIB)))
  const fits = (): boolean => occupiedBytes() + sizeBytes <= MAX_SHARE.occupied * limit
  if (fits()) return true
  collectGarbage()
  return fits() && getHeapStatistics().used_heap_size <= MAX_SHARE.live * limit
}

/** Estimates the heap that decoding UTF-8 takes, and parsing it if it is JSON. */
export function decodedBytesOf(text: Buffer, isJson: boolean): number {
  const textBytes = (isAscii(text) ? 1 : 2) * text.length
  const { objects, strings } = isJson ? parsedBytesOf(text) : { objects: 0, strings: 0 }
  // The text counts beside its strings only if there are enough objects to cause a collection during the parse.
  return textBytes + objects + Math.min(strings, 8 * objects)
}

function parsedBytesOf(json: Buffer): { objects: number; strings: number } {
  const seen = new Int32Array(4_096)
  let objects = 0
  let strings = 0
  for (let at = 0; at < json.length; at += 1) {
    objects += JSON_BYTES[json[at] as number] as number
    if (json[at] !== QUOTE) continue
    let hash = 0
    let length = 0
    for (at += 1; at < json.length && json[at] !== QUOTE; at += json[at] === BACKSLASH ? 2 : 1, length += 1) {
      hash = (Math.imul(hash, 31) + (json[at] as number)) | 0
    }
    // V8 shares equal keys and short strings. A key that doesn't repeat also takes an entry in a hash table.
    const isKey = json[at + 1] === COLON
    if (seen[hash & 4_095] === hash && (isKey || length <= 10)) continue
    seen[hash & 4_095] = hash
    objects += isKey ? 104 : 20
    strings += length
  }
  return { objects, strings }
}

/** The limit applies to whole pages, of which objects of about 90 kB waste a third. Young objects will need such pages. */
function occupiedBytes(): number {
  return getHeapSpaceStatistics().reduce(
    (sum, each) => sum + (each.space_name === 'new_space' ? 1.5 * each.space_used_size : each.space_size),
    0,
  )
}

function collectGarbage(): void {
  if (globalThis.gc !== undefined) return void globalThis.gc()
  setFlagsFromString('--expose-gc')
  runInNewContext('globalThis.gc?.()')
  setFlagsFromString('--no-expose-gc')
}
