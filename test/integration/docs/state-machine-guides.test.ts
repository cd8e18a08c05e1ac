// The samples of the guides on custom state machines do what their pages claim. state-machines.long.test.ts checks
// their snapshots and determinism.
// @module-tag slow
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished } from 'vitest'
import { read } from '../../unit/docs/references.js'
import { typedSamplesIn } from './typed-samples.js'

const PAGES: readonly string[] = ['docs/how-to/implement-a-state-machine.md', 'docs/how-to/wrap-existing-code.md']

function importSample(name: string): Promise<any> {
  const directory = typedSamplesIn(PAGES.map((page) => read(page)).join('\n'))
  return import(pathToFileURL(join(directory, name)).href)
}

it("the digest of the guide's class differs if a page or a count does", { tags: 'slow' }, async () => {
  const { Views } = await importSample('views.mjs')
  const digestAfter = (...pages: string[]): string => {
    const views = new Views()
    for (const page of pages) views.apply(page)
    return views.digest()
  }
  expect(digestAfter('a', 'b', 'a')).toBe(digestAfter('a', 'a', 'b'))
  expect(digestAfter('a', 'b', 'a')).not.toBe(digestAfter('a', 'b', 'b'))
  expect(digestAfter('a')).not.toBe(digestAfter('b'))
})

it("the guide's typed wrapper resolves with each command's result", { tags: 'slow' }, async () => {
  const { send, stock } = await importSample('typed-stock.mjs')
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: stock,
    transport: new MemoryNetwork().transport('a'),
    ...memoryStorage(),
  })
  onTestFinished(() => node.stop())
  await node.start()
  expect(await send(node, { type: 'add', count: 5 })).toBe(5)
  expect(await send(node, { type: 'take', count: 3 })).toBe('taken')
  expect(await send(node, { type: 'take', count: 3 })).toBe('sold out')
})

it("the guide's wrapped reducer keeps the state that the reducer returns", { tags: 'slow' }, async () => {
  const { todos } = await importSample('todos.mjs')
  for (const text of ['wash', 'cook']) todos.apply({ type: 'add', text })
  expect(todos.apply({ type: 'remove', text: 'wash' })).toBe(1)
  expect(todos.state.current).toEqual(['cook'])
})

it("the guide's wrapped library refuses the commands that would make it throw", { tags: 'slow' }, async () => {
  const { Bans } = await importSample('bans.mjs')
  const bans = new Bans()
  for (const invalid of ['no address', null, ['192.0.2.1']]) expect(bans.apply(invalid)).toBe(false)
  expect(bans.apply('192.0.2.1')).toBe(true)
  expect(bans.isBanned('192.0.2.9')).toBe(true)
})
