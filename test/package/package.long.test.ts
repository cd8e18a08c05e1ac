// Tests the package as a user gets it: packed, installed from the tarball into an empty strict TypeScript project,
// compiled without skipLibCheck, and run.
import { readFileSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  compile,
  execute,
  expectNodeToKeepItsState,
  expectReadmeSampleToRun,
  expectThreeNodesInMemory,
  npm,
  pack,
  createProject,
  root,
  runProgram,
} from './user-project.js'

const QUIET = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline', '--loglevel=error']
const OLDEST_TYPESCRIPT = '5.7'
const project = createProject()

beforeAll(async () => {
  await npm(['install', ...QUIET, await pack(project)], project)
}, 360_000)

afterAll(() => rmSync(project, { recursive: true, force: true }))

describe('the packed package', () => {
  it('the packed package compiles in a strict TypeScript project', async () => {
    expect(await compile(project, 'tsconfig.json')).toBe('')
  }, 360_000)

  it("the packed package compiles for a browser, without Node's types", async () => {
    expect(await compile(project, 'tsconfig.browser.json')).toBe('')
  }, 360_000)

  it('the packed package compiles with the oldest TypeScript version that the README supports', async () => {
    expect(readFileSync(join(root, 'README.md'), 'utf8')).toContain(`TypeScript ${OLDEST_TYPESCRIPT}`)
    const tools = join(project, 'tools')
    await npm(['install', ...QUIET, '--prefix', tools, `typescript@~${OLDEST_TYPESCRIPT}.0`], project)
    const compiler = join(tools, 'node_modules/typescript/bin/tsc')
    for (const config of ['tsconfig.json', 'tsconfig.browser.json', 'tsconfig.testing.json']) {
      expect(await compile(project, config, { compiler, options: ['--noEmit'] })).toBe('')
    }
  }, 600_000)

  it("the packed package runs the README's first sample", async () => {
    await expectReadmeSampleToRun(project)
  })

  it('the packed package runs three in-memory nodes that each write and read', async () => {
    await expectThreeNodesInMemory(project)
  })

  it('all entry points of the packed package share the same classes, however they are bundled', async () => {
    const program = `
      import * as all from 'helios-raft'
      import * as core from 'helios-raft/core'
      import * as wal from 'helios-raft/wal'
      import { RaftNode } from './node_modules/helios-raft/dist/node/raft-node.js'
      import { RaftCore } from './node_modules/helios-raft/dist/core/raft-core.js'
      let error
      try { wal.walStorage({ directory: '' }) } catch (thrown) { error = thrown }
      console.log(JSON.stringify([all.RaftNode === RaftNode, core.RaftCore === RaftCore, error instanceof all.RaftError]))`
    const { stdout } = await execute(process.execPath, ['--input-type=module', '--eval', program], { cwd: project })
    expect(JSON.parse(stdout)).toEqual([true, true, true])
  })

  it('a stack trace names the functions, and a readable line of a file in the package', async () => {
    const program = `import { RaftNode } from 'helios-raft'; new RaftNode({})`
    const options = ['--enable-source-maps', '--input-type=module', '--eval', program]
    const failure = await execute(process.execPath, options, { cwd: project }).catch((error: Error) => error.message)
    const [, file, line] = /\((?:file:\/\/)?(\/[^\s:]+\.js):(\d+):\d+\)/.exec(String(failure)) ?? []
    expect(readFileSync(String(file), 'utf8').split('\n')[Number(line) - 1]).toMatch(/^\s*throw new RaftError\(/)
    expect(failure).toMatch(/at new RaftNode \(\S+\/dist\/joined\/node-\d+\.js:/)
  })

  it("a clone's `npm run replay` replays a flight recording of the packed package, although its core is bundled", async () => {
    const program = `
      import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
      import { flightRecorder } from 'helios-raft/testing'
      const node = new RaftNode({
        id: 'a',
        bootstrap: [{ id: 'a', address: 'a' }],
        stateMachine: createStateMachine({ initialState: {}, apply() {} }),
        transport: new MemoryNetwork().transport('a'),
        instrumentation: [flightRecorder({ file: 'a.flight' })],
        ...memoryStorage(),
      })
      await node.start()
      await node.propose(1)
      await node.stop()`
    await execute(process.execPath, ['--input-type=module', '--eval', program], { cwd: project })
    const replay = join(root, 'test/tools/dist/replay/replay-main.js')
    expect((await execute(process.execPath, [replay, 'a.flight'], { cwd: project })).stdout).toContain('leader')
  }, 360_000)

  it('helios-raft/testing works without fast-check installed, except for its random input generators, which fail with install advice', async () => {
    expect(await compile(project, 'tsconfig.testing.json')).toBe('')
    const without = await runProgram(project, 'simulated.js')
    const missing = expect.stringMatching(
      /^RAFT_INVALID_OPTION: arbFaultPlan needs the package 'fast-check'.*npm install/,
    )
    expect(without).toEqual({ printed: { up: 3, result: 2, missing }, signal: null })
    for (const name of ['fast-check', 'pure-rand']) {
      symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name), 'junction')
    }
    expect(await compile(project, 'tsconfig.testing.json')).toBe('')
    expect(await runProgram(project, 'simulated.js')).toEqual({
      printed: { up: 3, result: 2, missing: null },
      signal: null,
    })
  }, 360_000)

  it.each(['level', 'wal'] as const)(
    'a TCP node run from the installed package with %sStorage keeps its state after a clean restart and after being killed',
    async (store) => {
      await expectNodeToKeepItsState(project, store)
    },
  )
})
