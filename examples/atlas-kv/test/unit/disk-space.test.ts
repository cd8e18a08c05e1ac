// The disk space that a server reports, on mocked file systems.
import { statfs } from 'node:fs/promises'
import { expect, it, vi } from 'vitest'
import { diskSpaceOf } from '../../src/node/disk-space.js'

vi.mock('node:fs/promises', { spy: true })

const MIB = 1024 * 1024

it.each([
  ['virtiofs', { type: 0x65735546, bsize: MIB, frsize: 4096 }, 64 * MIB],
  ['virtiofs without frsize', { type: 0x65735546, bsize: MIB }, undefined],
  ['ext4 without frsize', { type: 0xef53, bsize: 4096 }, 64 * MIB],
])('the free space that a server reports on %s is correct or unknown', async (_, stats, freeBytes) => {
  vi.mocked(statfs).mockResolvedValue({ blocks: 262_144, bavail: 16_384, ffree: 0, files: 0, ...stats } as never)
  expect((await diskSpaceOf('/data')())?.freeBytes).toBe(freeBytes)
})
