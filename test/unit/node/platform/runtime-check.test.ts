// Node.js 22.2 mixes the contexts of requests, and 22.7.0 corrupts accented text, so no node may run there.
import { readdirSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import { openCluster } from '../../../../src/cluster/index.js'
import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from '../../../../src/index.js'
import { checkRuntime } from '../../../../src/node/platform/runtime-check.js'
import { tempDirectory } from '../../../support/temp-directory.js'

const REFUSED = ['22.2.0', '22.7.0']

function refusalOf(version: string): object {
  return { code: 'RAFT_VERSION', retryable: false, message: expect.stringContaining(`Node.js ${version}`) }
}

afterEach(() => {
  vi.restoreAllMocks()
})

function reportVersions(versions: object | undefined): void {
  vi.spyOn(process, 'versions', 'get').mockReturnValue(versions as NodeJS.ProcessVersions)
}

test.each(REFUSED)('new RaftNode refuses Node.js %s', (version) => {
  const stateMachine = createStateMachine({ initialState: {}, apply: () => null })
  const options = { id: 'a', stateMachine, transport: new MemoryNetwork().transport('a'), ...memoryStorage() }
  reportVersions({ node: version })
  expect(() => new RaftNode(options)).toThrow(expect.objectContaining(refusalOf(version)))
})

test.each(REFUSED)('openCluster refuses Node.js %s before it stores anything', async (version) => {
  const directory = tempDirectory()
  reportVersions({ node: version })
  const opening = openCluster({ id: 'a', directory, transport: new MemoryNetwork().transport('a') })
  await expect(opening.then((cluster) => cluster.close())).rejects.toMatchObject(refusalOf(version))
  expect(readdirSync(directory)).toEqual([])
})

test.each([
  { node: '20.19.0' },
  { node: '22.3.0' },
  { node: '22.6.0' },
  { node: '22.8.0' },
  { node: '22.20.0' },
  { node: '22.2.0', bun: '1.2.0' },
  { node: '22.2.0', deno: '2.0.0' },
  { node: '22.7.0', bun: '1.2.0' },
  { node: '22.7.0', deno: '2.0.0' },
  {},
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
