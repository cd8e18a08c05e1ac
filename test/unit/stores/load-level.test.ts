// What LevelDB's users do with the `level` that a bundle may give them. scripts/compat/dependency-versions.mjs tries
// real older versions, and `npm run loaders` real bundles.
import { readdirSync } from 'node:fs'
import { Level } from 'level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { GuardedLevel } from '../../../src/abstract-level/state/guarded-level.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { tempDirectory } from '../../support/temp-directory.js'

const STATE_OPTIONS = { cacheBytes: 1024, verifiedBytes: 0 }

function replaceLevel(exported: { Level: unknown; default?: unknown }): void {
  vi.doMock('level', () => exported)
  onTestFinished(() => vi.doUnmock('level'))
}

/** Returns a class that opens real databases, but whose prototype lacks a method. */
function levelWithout(method: string): unknown {
  const prototype = new Proxy(Level.prototype, { has: (target, name) => name !== method && name in target })
  return Object.assign(
    function (location: string, options: object) {
      return new Level(location, options)
    },
    { prototype },
  )
}

async function openLog(directory: string): Promise<void> {
  const { logStore } = levelStorage({ directory })
  await logStore.open()
  await logStore.close()
}

test('levelStorage opens if level has only a default export, as in a bundle with code splitting', async () => {
  replaceLevel({ Level: undefined, default: { Level } })
  await expect(openLog(tempDirectory())).resolves.toBeUndefined()
})

test.each([
  [7, { Level: undefined, default: () => undefined }],
  [8, { Level: levelWithout('deferAsync') }],
])('levelStorage refuses level %i by name, and creates nothing', async (_, exported) => {
  replaceLevel(exported)
  const directory = tempDirectory()
  await expect(openLog(directory)).rejects.toMatchObject({
    code: 'RAFT_STORAGE',
    message: expect.stringMatching(/^levelStorage needs version 9 or later of the package level.*helios-raft external/),
  })
  expect(readdirSync(directory)).toEqual([])
})

test('with level 9, levelStorage opens, but a LevelState is refused by name and creates nothing', async () => {
  replaceLevel({ Level: levelWithout('getSync') })
  await openLog(tempDirectory())
  const directory = tempDirectory()
  await expect(GuardedLevel.open(directory, STATE_OPTIONS)).rejects.toMatchObject({
    code: 'RAFT_STORAGE',
    message: expect.stringMatching(/^LevelState needs version 10 or later of the package level.*helios-raft external/),
  })
  expect(readdirSync(directory)).toEqual([])
})

test("the error for a level that can't be loaded advises to leave helios-raft out of a bundle", async () => {
  vi.doMock('level', () => Promise.reject(new Error('No native build was found')))
  onTestFinished(() => vi.doUnmock('level'))
  await expect(openLog(tempDirectory())).rejects.toThrow(/^LevelDB can't be loaded: .*leave helios-raft external/s)
})
