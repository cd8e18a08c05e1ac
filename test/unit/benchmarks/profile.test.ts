// Attribution of the samples in a CPU profile to the library's components.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { describe, expect, it } from 'vitest'
import { profileSummary, profileTables } from '../../../benchmarks/src/measure/profile.js'
import { tempDirectory } from '../../support/temp-directory.js'

const frame = (functionName: string, url = '', lineNumber = 0) => ({ functionName, url, lineNumber })

const nodes = [
  { id: 1, callFrame: frame('(root)'), children: [2, 5, 6, 8] },
  { id: 2, callFrame: frame('send', 'file:///x/dist/transports/tcp/lane.js', 9), children: [3] },
  { id: 3, callFrame: frame('write', 'node:net'), children: [4] },
  { id: 4, callFrame: frame('writeBuffer') },
  { id: 5, callFrame: frame('(idle)') },
  { id: 6, callFrame: frame('post', 'node:inspector'), children: [7] },
  { id: 7, callFrame: frame('dispatch') },
  { id: 8, callFrame: frame('(garbage collector)') },
]

describe('CPU profiles', () => {
  it('the CPU profile report attributes time in Node built-ins to the calling component, and excludes idle and profiler time', () => {
    const [parts, functions] = profileTables({ nodes, samples: [2, 4, 5, 7, 8], timeDeltas: [10, 50, 999, 999, 40] })
    expect(parts?.rows).toEqual([
      ['transports/tcp', 60],
      ['(garbage collector)', 40],
    ])
    expect(functions?.rows).toEqual([
      ['writeBuffer for send transports/tcp/lane.js', 50],
      ['(garbage collector)', 40],
      ['send transports/tcp/lane.js:10', 10],
    ])
  })

  it("the CPU profile report attributes a function in the package's bundle to its module", () => {
    const bundle = join(tempDirectory('helios-bundle-'), 'dist/joined/node-1.js')
    mkdirSync(dirname(bundle), { recursive: true })
    writeFileSync(bundle, ['core/a', 'codec/b', 'node/c'].map((name) => `// dist/${name}.js\ncode\n`).join(''))
    const node = { id: 1, callFrame: frame('encode', pathToFileURL(bundle).href, 3) }
    const [, functions] = profileTables({ nodes: [node], samples: [1], timeDeltas: [10] })
    expect(functions?.rows).toEqual([['encode codec/b.js', 100]])
  })

  it("profileSummary reports thread utilization and each component's share", () => {
    const said = profileSummary({ nodes, samples: [2, 4, 5, 7, 8], timeDeltas: [10, 50, 300, 999, 40] })
    const shares = 'messages between nodes 60 %, garbage collection 40 %'
    expect(said).toBe(`the leader's thread is busy 25 % of the time, of which ${shares}`)
  })
  it('the CPU profile summary separates snapshot writes from log writes, and names what the idle thread waits for, if known', () => {
    const own = (id: number, file: string) => ({ id, callFrame: frame('write', `file:///x/dist/stores/${file}.js`) })
    const writers = [own(1, 'files/write-behind'), own(2, 'files/snapshot-sink'), own(3, 'wal/segment')]
    const idle = { id: 4, callFrame: frame('(idle)') }
    const profile = { nodes: [...writers, idle], samples: [1, 2, 3, 4], timeDeltas: [20, 10, 10, 60] }
    const said = profileSummary(profile, { name: 'its thread', waitsFor: 'the disk' })
    const shares = 'the snapshot and its hash 75 %, the log 25 %'
    expect(said).toBe(`its thread waits for the disk 60 % of the time and is busy 40 %, of which ${shares}`)
  })
})
