// Conformance cases for `LogStore.stateFolders`. That property is optional, and the cases pass if a store omits it.
// Source: interfaces/log-store.ts.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ConformanceCase, expectEqual, expectThat } from './conformance.js'
import { commands, type LogFixture } from './log-fixture.js'

const NAMES = ['main', 'shop/orders', 'shop/stock']
const FILE = 'state'

export const LOG_FOLDER_CASES: readonly ConformanceCase<LogFixture>[] = [
  {
    name: 'stateFolders, if implemented: each name has its own folder, which keeps its files across a restart',
    body: async (fixture) => {
      await fixture.open()
      if (fixture.store.stateFolders === undefined) return
      for (const name of NAMES) {
        const folder = await folderOf(fixture, name)
        expectEqual(readdirSync(folder), [], `the files in the new folder of '${name}', which must be its own`)
        writeFileSync(join(folder, FILE), name)
      }
      await fixture.store.write({ hardState: { currentTerm: 1, votedFor: null }, entries: commands(1, 3, 1) })
      await fixture.store.compact(2)
      await fixture.restart()
      for (const name of NAMES) {
        const file = join(await folderOf(fixture, name), FILE)
        const content = existsSync(file) ? readFileSync(file, 'utf8') : null
        expectEqual(content, name, `a file in the folder of '${name}' after a restart, which must leave it unchanged`)
      }
    },
  },
]

async function folderOf({ store }: LogFixture, name: string): Promise<string> {
  const folder = (await store.stateFolders?.folderOf(name)) ?? ''
  expectThat(existsSync(folder), `folderOf('${name}') resolved to '${folder}', which doesn't exist: create it first`)
  return folder
}
