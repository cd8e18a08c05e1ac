// A state machine's `version` is read once, so a class that counts in it keeps access to its data.
import { json } from 'node:stream/consumers'
import { type ApplyContext, combine } from 'helios-raft'
import { expect, it } from 'vitest'
import { createRestarts } from './restarts.js'

class Page {
  version = 1
  apply = () => ++this.version
  snapshot = () => Buffer.from(JSON.stringify(this))
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    Object.assign(this, await json(chunks))
  }
}

/** `Page` after the upgrade step in CHANGELOG.md. */
class RepairedPage {
  readonly version = 1_000_000
  revision = 1
  apply = () => ++this.revision
  snapshot = () => Buffer.from(JSON.stringify({ version: this.revision }))
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.revision = ((await json(chunks)) as Page).version
  }
}

const EDIT = { part: 'page', command: 'edit' }

it.each([
  ['alone', (page: Page) => page],
  ['as a part', (page: Page) => combine({ page })],
])('a class that counts in version restarts on its data %s, as the same object and as a new one', async (_, wrap) => {
  const { start, run, warnings } = createRestarts()
  const page = new Page()
  for (const count of [3, 5]) {
    const node = await start(wrap(page))
    await node.propose(EDIT)
    expect((await node.propose(EDIT)).result).toBe(count)
    await node.takeSnapshot()
    await node.stop()
  }
  expect(await run(wrap(new Page()), EDIT)).toBe(6)
  expect(warnings).toEqual([])
})

it('a version from a getter becomes active once maxVersion allows it', async () => {
  const { start } = createRestarts()
  class Rules {
    get version(): number {
      return 3
    }
    apply = (_: unknown, { version }: ApplyContext) => version
    async *snapshot() {}
    async restore() {}
  }
  const node = await start(new Rules(), { maxVersion: 2 })
  expect((await node.propose(1)).result).toBe(2)
  node.reconfigure({ maxVersion: 3 })
  await node.waitFor(({ stateVersion }) => stateVersion?.inForce === 3)
  expect((await node.propose(1)).result).toBe(3)
})

it("the guide's steps start a cluster whose version has followed a count of edits", async () => {
  const { start, run } = createRestarts()
  // This leaves what an earlier release stored after three edits.
  const node = await start(Object.assign(new Page(), { version: 4 }))
  await node.takeSnapshot()
  await node.stop()
  await expect(start(new Page())).rejects.toMatchObject({ code: 'RAFT_VERSION' })

  const repaired = await start(new RepairedPage())
  expect((await repaired.propose(EDIT)).result).toBe(5)
  await repaired.waitFor(({ stateVersion }) => stateVersion?.inForce === 1_000_000)
  await repaired.takeSnapshot()
  await repaired.stop()
  expect(await run(new RepairedPage(), EDIT)).toBe(6)
})
