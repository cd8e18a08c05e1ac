// Measures the disk's raw sequential write throughput, which is the upper bound for writing a snapshot.
import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'

/** Matches the size of the library's synced writes (src/stores/files/write-behind.ts). */
const PIECE_BYTES = 512 * 1024

/** Resolves with the throughput in MB/s. Each chunk is synced before the next one is written. */
export async function longFileRate(directory: string, sizeBytes: number): Promise<number> {
  const path = join(directory, 'long-file')
  const piece = Buffer.alloc(PIECE_BYTES, 1)
  const file = await open(path, 'w')
  try {
    const began = performance.now()
    for (let written = 0; written < sizeBytes; written += PIECE_BYTES) {
      await file.write(piece, 0, Math.min(PIECE_BYTES, sizeBytes - written))
      await file.datasync()
    }
    return sizeBytes / 1e3 / (performance.now() - began)
  } finally {
    await file.close()
    await rm(path)
  }
}
