// The command line of `helios-raft`, as people type it.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { commandFirst } from '../../../src/cli/command-first.js'
import { voteArgumentsOf } from '../../../src/cli/try-out/vote-arguments.js'
import { helios } from './helios.js'

const ROOT = new URL('../../../', import.meta.url)

function outputOf(...args: readonly string[]): string {
  const program = fileURLToPath(new URL('dist/cli/cli-main.js', ROOT))
  return execFileSync(process.execPath, [program, ...args], { encoding: 'utf8' })
}

it.each([
  ['--from 3 --to=4 dump data', 'dump --from 3 --to=4 data'],
  ['--id vote --yes recover data', 'recover --id vote --yes data'],
  ['--out certs --nodes a certs', 'certs --out certs --nodes a'],
  ['--id vote --insecure vote', 'vote --id vote --insecure'],
  ['--ids a,b try app.mjs --json dump', 'try --ids a,b app.mjs --json dump'],
  ['--jsno inspect data', 'inspect --jsno data'],
  ['--jsno inspect', 'inspect --jsno'],
  ['--form 3 dump data', 'dump --form 3 data'],
  ['--from --to 4 dump data', 'dump --from --to 4 data'],
  ['--from=-1 inspcet backup', 'inspcet --from=-1 backup'],
  ['inspcet backup --jsno', 'inspcet backup --jsno'],
  ['--json inspcet data', 'inspcet --json data'],
  ['inspect dump', 'inspect dump'],
  ['--help', '--help'],
])('helios-raft reads "%s" as "%s"', (typed, meant) => {
  expect(commandFirst(typed.split(' ')).join(' ')).toBe(meant)
})

it.each(['inspect', 'verify', 'dump', 'restore', 'recover', 'export', 'certs'] as const)(
  'every flag in the help of %s may come before the command',
  { tags: 'slow' },
  async (name) => {
    const flags = new Set((await helios(name, '--help')).stdout.match(/--[a-z-]+/g))
    expect(flags.size).toBeGreaterThan(0)
    for (const flag of flags) {
      const { stderr } = await helios(name, `${flag}=x`, '--unknown')
      const typed = stderr.includes('does not take an argument') ? [flag] : [flag, 'x']
      expect(commandFirst([...typed, name])).toEqual([name, ...typed])
    }
  },
)

it('helios-raft --version prints the version of the package', { tags: 'slow' }, () => {
  const { version } = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as { version: string }
  expect(outputOf('--version')).toBe(`helios-raft ${version}\n`)
})

it('the helios-raft program runs a command that follows a flag', { tags: 'slow' }, () => {
  expect(outputOf('--id', 'a', 'vote', '--help')).toContain('Usage: helios-raft vote')
})

it('helios-raft vote accepts both spellings of a member', () => {
  expect(voteArgumentsOf(['--directory=d', '--members=a:h:1, b=h:2,c:[::1]:3,d=[::1]:4'])).toMatchObject({
    options: { members: { a: 'h:1', b: 'h:2', c: '[::1]:3', d: '[::1]:4' } },
  })
})
