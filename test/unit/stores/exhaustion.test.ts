// A store's error names the resource that is exhausted.
import { statfsSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { fileFailure } from '../../../src/stores/files/directory.js'
import { databaseFailure } from '../../../src/stores/level/failures.js'

vi.mock('node:fs', async (original) => ({ ...(await original<object>()), statfsSync: vi.fn() }))

const systemError = (code: string): Error => Object.assign(new Error(code), { code, path: '/data/wal/unfinished' })
const NO_SPACE_IN_LEVEL = new Error('IO error: /data/log/000009.log: No space left on device')

test.each([
  ['EMFILE', /ulimit -n/],
  ['ENFILE', /whole machine .*fs\.file-max/],
  ['EDQUOT', /quota/],
  ['ERR_ACCESS_DENIED', /without --permission/],
  ['EIO', /Check the disk/],
])('the error message for a file operation that fails with %s gives advice matching %s', (code, advice) => {
  expect(fileFailure('A write failed', systemError(code)).message).toMatch(advice)
})

test.each([
  ['free space but no inodes', { files: 3_000, ffree: 0, bavail: 100_000 }, /0 of its 3000 inodes .*409 MB/],
  ['free inodes but no space', { files: 3_000, ffree: 2_000, bavail: 0 }, /its free space/],
  ['neither space nor inodes', { files: 3_000, ffree: 0, bavail: 0 }, /its free space/],
  ['no inode count', { files: 0, ffree: 0, bavail: 100_000 }, /its free space/],
])(
  'ENOSPC errors from the WAL and LevelDB stores say whether disk space or inodes ran out, on a file system with %s',
  (_, counts, advice) => {
    vi.mocked(statfsSync).mockReturnValue({ ...counts, bsize: 4096 } as never)
    expect(fileFailure('A write failed', systemError('ENOSPC')).message).toMatch(advice)
    expect(statfsSync).toHaveBeenLastCalledWith('/data/wal')
    expect(databaseFailure("'/data'", 'A write', NO_SPACE_IN_LEVEL).message).toMatch(advice)
    expect(statfsSync).toHaveBeenLastCalledWith('/data/log')
  },
)

test('the advice on inodes counts free space in frsize, not in bsize', () => {
  const stats = { files: 3_000, ffree: 0, bavail: 100_000, bsize: 1 << 20, frsize: 4096 }
  vi.mocked(statfsSync).mockReturnValue(stats as never)
  expect(fileFailure('A write failed', systemError('ENOSPC')).message).toContain('409 MB')
})
