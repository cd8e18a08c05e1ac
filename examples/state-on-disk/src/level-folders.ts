// The folder of a LevelStore. It holds numbered databases, so that a restore can fill a new one beside the old, and the
// file `current`, which names the one that counts. Without that file it is number 0.
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { RaftError } from 'helios-raft'
import { Level } from 'level'

export type Database = Level<Buffer, Buffer>

const CURRENT = 'current'
const OPTIONS = {
  // Also because classic-level 3.0.0's `getSync` can cut off a string key that isn't ASCII.
  keyEncoding: 'buffer',
  valueEncoding: 'buffer',
  // LevelDB keeps up to two write buffers in memory, and a start replays them.
  writeBufferSize: 16 << 20,
  // It keeps up to 1,000 files open, each with an index of its blocks in memory.
  maxFileSize: 16 << 20,
  blockSize: 16 << 10,
}

/** Opens the database of the last commit, and removes what an interrupted restore has left. */
export async function openCurrent(folder: string): Promise<Database> {
  const names = await readdir(folder)
  const current = names.includes(CURRENT) ? await readFile(join(folder, CURRENT), 'utf8') : '0'
  if (names.length > 0 && !names.includes(current))
    throw new RaftError('RAFT_CORRUPTION', `${folder} has lost its current database, or the file that names it`)
  for (const name of names) if (name !== current && name !== CURRENT) await rm(join(folder, name), { recursive: true })
  return await openAt(join(folder, current))
}

/** Opens an empty database beside `db`. */
export function openNext(db: Database): Promise<Database> {
  return openAt(join(dirname(db.location), String(Number(basename(db.location)) + 1)))
}

/** Atomically and durably makes `db` the one that `openCurrent` finds. */
export async function makeCurrent(db: Database): Promise<void> {
  const folder = dirname(db.location)
  await writeFile(join(folder, 'next'), basename(db.location), { flush: true })
  await rename(join(folder, 'next'), join(folder, CURRENT))
  await syncFolder(folder)
}

export async function destroy(db: Database): Promise<void> {
  await db.close()
  await rm(db.location, { recursive: true })
}

/** Makes the names of new files durable. Windows can't open a folder. */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return
  const handle = await open(folder)
  await handle.sync().finally(() => handle.close())
}

async function openAt(location: string): Promise<Database> {
  await mkdir(location, { recursive: true })
  await syncFolder(dirname(location))
  // LevelDB would create a new database, and delete the tables of this one.
  const names = await readdir(location)
  if (!names.includes('CURRENT') && names.some((name) => /\.(ldb|log)$/.test(name)))
    throw new RaftError('RAFT_CORRUPTION', `${location} has lost LevelDB's file CURRENT`)
  const db: Database = new Level(location, OPTIONS)
  await db.open()
  return db
}
