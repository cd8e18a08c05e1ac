// Stores a part on disk. The file is replaced atomically, so a killed process leaves either the old or the new version.
import { createHash } from 'node:crypto'
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
  openSync,
  fsyncSync,
  closeSync,
} from 'node:fs'
import { join } from 'node:path'
import { UsageError } from '../base/command-line.js'
import type { Part } from './part.js'

/**
 * Loads a part, or returns null if the file doesn't exist.
 * @throws UsageError if its checksum doesn't match
 */
export function loadPart(file: string): Part | null {
  if (!existsSync(file)) return null
  const [json = '', digest] = readFileSync(file, 'utf8').split(/\r?\n/)
  if (digest === digestOf(json)) return JSON.parse(json) as Part
  throw new UsageError(`${file} is damaged or was edited: copy it again, or remove it and take another --part`)
}

/** Saves a part with a checksum, because these files are copied between machines and their figures are published. */
export function savePart(file: string, part: Part): void {
  const json = JSON.stringify(part)
  replaceFile(file, `${json}\n${digestOf(json)}\n`)
}

export function fileOf(directory: string, { number, bug }: Pick<Part, 'number' | 'bug'>): string {
  return join(directory, `part-${number}${bug === null ? '' : `-${bug}`}.ndjson`)
}

/**
 * Loads the soak test results saved in a directory, except those of runs with an injected bug. Returns an empty list if
 * the directory is missing.
 */
export function partsIn(directory: string): readonly Part[] {
  if (!existsSync(directory)) return []
  const names = readdirSync(directory).filter((name) => /^part-\d+\.ndjson$/.test(name))
  return names.flatMap((name) => loadPart(join(directory, name)) ?? []).filter(({ bug }) => bug === null)
}

export function replaceFile(file: string, text: string): void {
  const draft = `${file}.${process.pid}.tmp`
  const descriptor = openSync(draft, 'w')
  try {
    writeFileSync(descriptor, text)
    // Otherwise a power cut may leave the new name with an empty file.
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
  renameSync(draft, file)
}

/** Returns the checksum as a line of JSON. */
function digestOf(json: string): string {
  return JSON.stringify({ sha256: createHash('sha256').update(json).digest('hex') })
}
