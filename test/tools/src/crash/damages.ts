// The kinds of damage that `npm run crash -- --damage` applies to a log file, as a disk, a file system or a person
// might cause them.
import { copyFile, open, readFile, truncate, unlink, writeFile } from 'node:fs/promises'

const SECTOR_BYTES = 512

/** A file that is to be damaged. */
export interface DamagedFile {
  readonly path: string
  /** A copy of the file from several writes earlier; null if it didn't exist then. */
  readonly olderPath: string | null
  readonly sizeBytes: number
  /** Length up to the last non-zero byte. */
  readonly usedBytes: number
}

export interface Damage {
  /** The damage's label in the table, such as `cut to 1,000 bytes`. */
  readonly done: string
  /** Whether this damage applies to the file. */
  readonly fits: (file: DamagedFile) => boolean
  readonly hit: (file: DamagedFile) => Promise<void>
}

const always = (): boolean => true
const sectorOf = (position: number): number => Math.floor(position / SECTOR_BYTES) * SECTOR_BYTES

export const DAMAGES: readonly Damage[] = [
  { done: 'deleted', fits: always, hit: ({ path }) => unlink(path) },
  { done: 'emptied', fits: always, hit: ({ path }) => truncate(path, 0) },
  { done: 'cut to 1,000 bytes', fits: ({ usedBytes }) => usedBytes > 1_000, hit: ({ path }) => truncate(path, 1_000) },
  {
    done: 'cut where half of its content ends',
    fits: ({ usedBytes }) => usedBytes > 1,
    hit: ({ path, usedBytes }) => truncate(path, usedBytes >> 1),
  },
  {
    done: 'replaced by an older copy',
    fits: ({ olderPath }) => olderPath !== null,
    hit: ({ path, olderPath }) => copyFile(olderPath ?? path, path),
  },
  { done: 'its first sector zeroed', fits: always, hit: (file) => zeroSector(file, 0) },
  {
    done: 'a sector in the middle zeroed',
    fits: ({ usedBytes }) => usedBytes > 3 * SECTOR_BYTES,
    hit: (file) => zeroSector(file, sectorOf(file.usedBytes / 2)),
  },
  {
    done: 'its last sector zeroed',
    fits: ({ usedBytes }) => usedBytes > SECTOR_BYTES,
    hit: (file) => zeroSector(file, sectorOf(file.usedBytes - 1)),
  },
  {
    done: 'its last 4 KiB zeroed',
    fits: ({ usedBytes }) => usedBytes > 4_096 + SECTOR_BYTES,
    hit: (file) => overwrite(file.path, file.usedBytes - 4_096, Buffer.alloc(4_096)),
  },
  {
    done: 'a bit turned in the middle',
    fits: always,
    hit: ({ path, usedBytes }) => flipBit(path, { offset: usedBytes >> 1, bit: 3 }),
  },
  {
    done: 'a bit turned near the end',
    fits: ({ usedBytes }) => usedBytes > 100,
    hit: ({ path, usedBytes }) => flipBit(path, { offset: usedBytes - 60, bit: 3 }),
  },
  {
    done: '100 bytes appended',
    fits: always,
    hit: ({ path }) => writeFile(path, Buffer.alloc(100, 'x'), { flag: 'a' }),
  },
]

/** Flips one bit of a file. */
export async function flipBit(
  path: string,
  { offset, bit }: { readonly offset: number; readonly bit: number },
): Promise<void> {
  const byte = (await readFile(path))[offset] ?? 0
  await overwrite(path, offset, Buffer.of(byte ^ (1 << bit)))
}

/** Zeroes one sector, without extending the file. */
async function zeroSector({ path, sizeBytes }: DamagedFile, position: number): Promise<void> {
  await overwrite(path, position, Buffer.alloc(Math.min(SECTOR_BYTES, sizeBytes - position)))
}

async function overwrite(path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await open(path, 'r+')
  try {
    await file.write(bytes, 0, bytes.byteLength, position)
  } finally {
    await file.close()
  }
}
