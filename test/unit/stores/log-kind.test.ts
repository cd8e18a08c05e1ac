// One log per directory: a storage never creates an empty log next to a log of the other kind (H1, H88).
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { logKindIn } from '../../../src/stores/files/index.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { commands } from '../../../src/testing/suites/log-fixture.js'
import { tempDirectory } from '../../support/temp-directory.js'

const STORAGES = {
  level: (directory: string) => levelStorage({ directory }),
  wal: (directory: string) => walStorage({ directory, segmentBytes: 4096 }),
}
const PAIRS = [
  ['level', 'wal'],
  ['wal', 'level'],
] as const

let directory = ''
beforeEach(() => {
  directory = tempDirectory('helios-kind-')
})

/** Writes a vote and three entries to the directory with the given storage. */
async function used(kind: keyof typeof STORAGES): Promise<void> {
  const { logStore } = STORAGES[kind](directory)
  await logStore.open()
  await logStore.write({ hardState: { currentTerm: 7, votedFor: 'n2' }, entries: commands(1, 3, 7) })
  await logStore.close()
}

const everything = async () => (await readdir(directory, { recursive: true })).sort()

describe.each(PAIRS)('a directory with a log of %sStorage', (own, other) => {
  test(`${other}Storage refuses a directory that holds a log in the other storage format, and leaves it unchanged`, async () => {
    await used(own)
    const before = await everything()
    const { logStore } = STORAGES[other](directory)
    await expect(logStore.open()).rejects.toMatchObject({
      code: 'RAFT_IDENTITY',
      message: expect.stringContaining(`Use ${own}Storage({ directory }) there`),
    })
    expect(await everything()).toEqual(before)
    expect(await logKindIn(directory)).toBe(own)
    const again = STORAGES[own](directory).logStore
    expect(await again.open()).toMatchObject({ hardState: { currentTerm: 7, votedFor: 'n2' }, lastIndex: 3 })
    await again.close()
  })

  test("walStorage and levelStorage refuse each other's log even if it has no entries", async () => {
    const { logStore } = STORAGES[own](directory)
    await logStore.open()
    await logStore.close()
    await expect(STORAGES[other](directory).logStore.open()).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
  })
})

test("walStorage and levelStorage refuse a directory with logs in both formats, since either could hold the node's vote", async () => {
  await used('wal')
  await mkdir(join(directory, 'log'))
  await writeFile(join(directory, 'log', 'CURRENT'), 'MANIFEST-000001\n')
  const refusal = { code: 'RAFT_IDENTITY', message: expect.stringContaining('holds two logs') }
  await expect(levelStorage({ directory }).logStore.open()).rejects.toMatchObject(refusal)
  await expect(walStorage({ directory }).logStore.open()).rejects.toMatchObject(refusal)
  await expect(logKindIn(directory)).rejects.toMatchObject(refusal)
})

describe('logKindIn', () => {
  test('logKindIn returns null for an unused directory and creates nothing', async () => {
    expect(await logKindIn(join(directory, 'missing'))).toBeNull()
    expect(await logKindIn(directory)).toBeNull()
    expect(await everything()).toEqual([])
  })

  test("detection of a directory's storage format does not mistake an application's text log files for a Raft log", async () => {
    await mkdir(join(directory, 'log'))
    await writeFile(join(directory, 'log', 'server.log'), 'started')
    expect(await logKindIn(directory)).toBeNull()
    const { logStore } = STORAGES.wal(directory)
    await logStore.open()
    await logStore.close()
    expect(await logKindIn(directory)).toBe('wal')
  })

  test('logKindIn fails with RAFT_STORAGE for an unreadable directory instead of reporting it as empty (H88)', async () => {
    await writeFile(join(directory, 'wal'), 'a file')
    await expect(logKindIn(directory)).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
  })
})
