// What `.ci/run` runs and reports. Stubs stand in for the programs that it starts.
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const RECORD = 'echo "$(basename "$0") $*" >> "$(dirname "$0")/commands"'

/** Runs as a user who can't install packages. `npm` is further shell code for that stub. */
function ciRun(args: readonly string[], npm = '') {
  const folder = tempDirectory()
  const stubs = { id: 'echo 1000', npm: `${RECORD}\n${npm}`, npx: RECORD, node: `${RECORD}\necho 4711` }
  for (const [name, code] of Object.entries(stubs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 })
  }
  writeFileSync(join(folder, 'commands'), '')
  const env = { PATH: folder + delimiter + process.env['PATH'] }
  const { status, stdout, stderr } = spawnSync(join(ROOT, '.ci/run'), args, { env, encoding: 'utf8' })
  const commands = readFileSync(join(folder, 'commands'), 'utf8').split('\n')
  const steps = [...stdout.matchAll(/^=== (\S+): /gm)].map(([, name]) => name)
  return { status, stderr, commands, steps, summary: stdout.slice(stdout.lastIndexOf('\n===')) }
}

describe.runIf(has('unixShell'))('.ci/run', () => {
  it.each([
    [[], 'standard'],
    [['--all'], 'full'],
  ])('.ci/run with the arguments %j runs the tests once, at the %s size', (args, size) => {
    const { status, commands } = ciRun(args)
    expect(commands.filter((command) => command.startsWith('npm test'))).toEqual([
      `npm test --silent -- --size=${size}`,
    ])
    expect(status).toBe(0)
  })

  it('a failed step fails .ci/run, and stops no later step', () => {
    const { status, steps, summary } = ciRun([], 'test "$3" != lint')
    expect(steps.slice(-3)).toEqual(['tests', 'mutation-core', 'mutation-state'])
    expect(summary).toMatch(/\nfailed: lint\n\n\d+ passed, 1 failed\n$/)
    expect(status).toBe(1)
  })

  it('the last lines of .ci/run repeat what the tests skipped and left out', () => {
    const lines = ['skipped: the checks that need Go', 'test files: 7 run']
    const { summary } = ciRun(['tests'], `test "$1" != test || printf '%s\\n' '${lines.join("' '")}'`)
    expect(summary).toContain(`\n${lines.join('\n')}\n`)
  })

  it('.ci/run --long verifies the guarantees, hunts the seeded bugs, and prints the fresh seed that it used', () => {
    const { commands, summary } = ciRun(['--long'])
    expect(commands).toEqual(expect.arrayContaining(['npm run --silent verify', 'npm run --silent bugs']))
    expect(commands).toContainEqual(expect.stringMatching(/^npm run --silent sim .* --seed 4711 /))
    expect(summary).toContain('FRESH_SEED=4711 .ci/run fresh-seeds')
  })

  it('.ci/run --long checks the documentation', () => {
    expect(ciRun(['--long']).commands).toContain('npm run --silent docs:check')
  })

  it.each([
    [[], '--smoke --sample 10 --concurrency 1'],
    [['--long'], '--sample 5'],
  ])('.ci/run with the arguments %j tests mutants of every area, with %s', async (args, options) => {
    const { AREAS } = await import(new URL('../../mutation/areas.mjs', import.meta.url).href)
    expect(ciRun(args).commands.filter((command) => command.includes(' mutation '))).toEqual(
      Object.keys(AREAS).map((area) => `npm run --silent mutation -- --area ${area} ${options}`),
    )
  })

  it("the scheduled workflow's jobs together run every step of .ci/run --long, and every shard of the tests", () => {
    const workflow = readFileSync(join(ROOT, '.github/workflows/long.yml'), 'utf8')
    const jobs = [...workflow.matchAll(/^ {10}- (.+)$/gm)].map(([, job]) => job!.split(' '))
    const steps = jobs.flatMap((job) => ciRun(['--long', ...job]).steps)
    expect(new Set(steps)).toEqual(new Set(ciRun(['--long']).steps))
    const shards = jobs.filter(([name]) => name === 'tests').map(([, shard]) => shard)
    expect(shards).toEqual(shards.map((_, at) => `--shard=${at + 1}/${shards.length}`))
  })

  it('.ci/run refuses an unknown job before it runs anything', () => {
    const { status, stderr, steps } = ciRun(['test'])
    expect({ status, steps }).toEqual({ status: 2, steps: [] })
    expect(stderr).toMatch(/^unknown argument 'test'\nusage: /)
  })
})
