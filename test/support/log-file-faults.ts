// What logrotate and cleanup jobs do to the files of a running log.
import { copyFileSync, readdirSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const LOG_FILE_FAULTS = {
  deleted: (path: string): void => rmSync(path),
  rotated: (path: string): void => {
    renameSync(path, `${path}.1`)
    writeFileSync(path, '')
  },
  truncated: (path: string): void => truncateSync(path),
  halved: (path: string): void => truncateSync(path, Math.floor(statSync(path).size / 2)),
}

export type LogFileFault = keyof typeof LOG_FILE_FAULTS

/** Faults that leave a file with the same content. */
export const JOURNAL_COPIES = {
  'rotated and copied back': (path: string): void => {
    renameSync(path, `${path}.1`)
    copyFileSync(`${path}.1`, path)
  },
  'overwritten by a copy': (path: string): void => {
    copyFileSync(path, `${path}.1`)
    renameSync(`${path}.1`, path)
  },
}

/** Returns the paths of all LevelDB journals and WAL segments under `directory`. */
export function logFilesIn(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return names.filter((name) => /\d\.(log|wal)$/.test(name)).map((name) => join(directory, name))
}

/** Applies the fault to every log file under `directory`, and returns their paths. */
export function destroyLogFiles(directory: string, fault: LogFileFault): string[] {
  const paths = logFilesIn(directory)
  for (const path of paths) LOG_FILE_FAULTS[fault](path)
  return paths
}
