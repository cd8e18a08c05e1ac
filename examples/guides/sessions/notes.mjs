// Saves and loads a client's progress, in a file that survives a power cut.
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

export function note(file, notes) {
  writeFileSync(`${file}.tmp`, JSON.stringify(notes), { flush: true, mode: 0o600 })
  renameSync(`${file}.tmp`, file)
  if (process.platform === 'win32') return
  const directory = openSync(dirname(file))
  fsyncSync(directory) // or a power cut could undo the rename
  closeSync(directory)
}

export const noted = (file) => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null)
