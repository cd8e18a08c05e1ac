// Node.js 22.7.0 corrupts accented text, so no node may run there.
import { readdirSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import { openCluster } from '../../../../src/cluster/index.js'
import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from '../../../../src/index.js'
import { checkRuntime } from '../../../../src/node/platform/runtime-check.js'
import { tempDirectory } from '../../../support/temp-directory.js'

const REFUSAL = { code: 'RAFT_VERSION', retryable: false, message: expect.stringContaining('Node.js 22.7.0') }

afterEach(() => {
  vi.restoreAllMocks()
})

function reportVersions(versions: object | undefined): void {
  vi.spyOn(process, 'versions', 'get').mockReturnValue(versions as NodeJS.ProcessVersions)
}

test('new RaftNode refuses Node.js 22.7.0', () => {
  const stateMachine = createStateMachine({ initialState: {}, apply: () => null })
  const options = { id: 'a', stateMachine, transport: new MemoryNetwork().transport('a'), ...memoryStorage() }
  reportVersions({ node: '22.7.0' })
  expect(() => new RaftNode(options)).toThrow(expect.objectContaining(REFUSAL))
})

test('openCluster refuses Node.js 22.7.0 before it stores anything', async () => {
  const directory = tempDirectory()
  reportVersions({ node: '22.7.0' })
  const opening = openCluster({ id: 'a', directory, transport: new MemoryNetwork().transport('a') })
  await expect(opening.then((cluster) => cluster.close())).rejects.toMatchObject(REFUSAL)
  expect(readdirSync(directory)).toEqual([])
})

test.each([
  { node: '22.6.0' },
  { node: '22.8.0' },
  { node: '22.7.0', bun: '1.2.0' },
  { node: '22.7.0', deno: '2.0.0' },
  undefined,
])('a runtime whose versions are %j is accepted', (versions) => {
  reportVersions(versions)
  expect(checkRuntime).not.toThrow()
})

test('a browser, which has no process, is accepted', () => {
  vi.stubGlobal('process', undefined)
  try {
    expect(checkRuntime).not.toThrow()
  } finally {
    vi.unstubAllGlobals()
  }
})
