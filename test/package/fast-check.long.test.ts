// Compiles and runs the examples of the harness against the packed package and fast-check 4. The other tests use
// version 5.
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { compile, createProject, execute, npm, pack, root } from './user-project.js'

const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const FAST_CHECK: string = devDependencies['fast-check-4'].replace('npm:', '')
const project = createProject()

/** Resolves with the program's output, and rejects if it fails. */
const run = async (program: string): Promise<string> =>
  (await execute(process.execPath, [program], { cwd: project })).stdout

beforeAll(async () => {
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline', '--loglevel=error']
  // npm refuses this installation if the peer range excludes the version.
  await npm(['install', ...quiet, await pack(project), FAST_CHECK], project)
  cpSync(join(root, 'examples/property-test/src'), join(project, 'testing'), { recursive: true })
  cpSync(join(root, 'examples/guides/testing'), join(project, 'guides'), { recursive: true })
  // The manual tells users of version 4 to make this change.
  for (const file of globSync(['testing/*.ts', 'guides/*.mjs'], { cwd: project }).map((name) => join(project, name))) {
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('fc.property(', 'fc.asyncProperty('))
  }
  expect(await compile(project, 'tsconfig.testing.json')).toBe('')
}, 600_000)

afterAll(() => rmSync(project, { recursive: true, force: true }))

describe('the harness with fast-check 4', { timeout: 360_000 }, () => {
  it('testStateMachine on fast-check 4 passes a correct state machine, and shrinks the input for buggy ones', async () => {
    const output = await run('out/faults.js')
    expect(output).toContain('counterexample, shrunk')
    expect(output).toContain('mistaken=0')
  })

  it('the arbitraries for simulations find the bugs of the property example on fast-check 4', async () => {
    expect(await run('out/main.js')).toContain('machines=4 found=3 mistaken=0')
  })

  it.each(['model.mjs', 'scheduled.mjs'])("the guide's program %s passes on fast-check 4", async (name) => {
    await expect(run(join('guides', name))).resolves.toBeTypeOf('string')
  })

  it('arbitraries and preconditions from the CommonJS and ESM copies of fast-check 4 can be combined', async () => {
    expect(JSON.parse(await run('two-fast-checks.mjs'))).toEqual({
      isSameCopy: false,
      smallest: [
        [0, 0, 0],
        [0, { faults: [] }],
      ],
      preconditions: { failed: false, hasSkipped: true },
    })
  })
})
