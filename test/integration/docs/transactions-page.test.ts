// The samples of the page on transactions do what it claims.
// @module-tag slow
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { read } from '../../unit/docs/references.js'
import { typedSamplesIn } from './typed-samples.js'

const PAGE = 'docs/reference/transactions.md'

it("the page's program prints what its comments say", { timeout: 120_000 }, async () => {
  const page = read(PAGE)
  const expected = [...page.matchAll(/console\.log\(.*\) \/\/ (.*)/g)].map(([, line]) => line)
  const { stdout } = await promisify(execFile)(process.execPath, [join(typedSamplesIn(page), 'teller.mjs')])
  expect(expected).toHaveLength(4)
  expect(stdout.trim().split('\n')).toEqual(expected)
})

it("the page's fallback proposes only until the version of `since` is in force", { timeout: 120_000 }, async () => {
  const { pay, till } = await import(pathToFileURL(join(typedSamplesIn(read(PAGE)), 'till.mjs')).href)
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: till,
    maxVersion: 1,
    transport: new MemoryNetwork().transport('a'),
    ...memoryStorage(),
  })
  onTestFinished(() => node.stop())
  const propose = vi.spyOn(node, 'propose')
  await node.start()
  expect(await pay(node, 5)).toBe(5)
  node.reconfigure({ maxVersion: 2 })
  await node.waitFor(
    ({ stateVersion, lastApplied, lastIndex }) => stateVersion?.inForce === 2 && lastApplied === lastIndex,
  )
  expect(await pay(node, 5)).toBe(10)
  expect(propose).toHaveBeenCalledTimes(1)
})
