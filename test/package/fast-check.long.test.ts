// Compiles and runs the examples of the harness against the packed package and fast-check 5. All other tests use
// version 4, because version 5 doesn't load on the oldest supported Node.js.
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { compile, createProject, execute, npm, pack, root } from './user-project.js'

const { binaryOf } = await import(new URL('../../scripts/compat/runtimes/binaries.mjs', import.meta.url).href)
const { nodeOf } = await import(new URL('../../scripts/compat/runtimes/list.mjs', import.meta.url).href)

const FAST_CHECK = 'fast-check@5.0.1'
/** The oldest release that this fast-check supports. */
const NODE = '22.12.0'
const project = createProject()
let node = ''

/** Resolves with the program's output, and rejects if it fails. */
const run = async (program: string): Promise<string> => (await execute(node, [program], { cwd: project })).stdout

beforeAll(async () => {
  node = await binaryOf(nodeOf(NODE))
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline', '--loglevel=error']
  // npm refuses this installation if the peer range excludes the version.
  await npm(['install', ...quiet, await pack(project), FAST_CHECK], project)
  cpSync(join(root, 'examples/property-test/src'), join(project, 'testing'), { recursive: true })
  cpSync(join(root, 'examples/guides/testing'), join(project, 'guides'), { recursive: true })
  // The types of fast-check 5 use the iterator helpers.
  const config = { extends: './tsconfig.testing.json', compilerOptions: { lib: ['es2025'] } }
  writeFileSync(join(project, 'tsconfig.five.json'), JSON.stringify(config))
  expect(await compile(project, 'tsconfig.five.json')).toBe('')
}, 600_000)

afterAll(() => rmSync(project, { recursive: true, force: true }))

describe('the harness with fast-check 5', { timeout: 360_000 }, () => {
  it('testStateMachine on fast-check 5 passes a correct state machine, and shrinks the input for buggy ones', async () => {
    const output = await run('out/faults.js')
    expect(output).toContain('counterexample, shrunk')
    expect(output).toContain('mistaken=0')
  })

  it('the arbitraries for simulations find the bugs of the property example on fast-check 5', async () => {
    expect(await run('out/main.js')).toContain('machines=4 found=3 mistaken=0')
  })

  it.each(['model.mjs', 'scheduled.mjs'])("the guide's program %s passes on fast-check 5", async (name) => {
    await expect(run(join('guides', name))).resolves.toBeTypeOf('string')
  })
})
