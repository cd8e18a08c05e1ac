// Tests how `npm run lint` reports failed checks, stale generated files and exceeded size budgets.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const scriptUrl = (path: string): string => new URL(`../../../scripts/${path}`, import.meta.url).href
const { runChecks } = await import(scriptUrl('lint/run-checks.mjs'))
const { problemsOfSize } = await import(scriptUrl('release/package-size.mjs'))

async function lint(checks: Record<string, readonly string[]>) {
  const lines: string[] = []
  const hasPassed: boolean = await runChecks(checks, (line: string) => lines.push(line))
  return { hasPassed, output: lines.join('\n') }
}

it('lint runs the checks that follow a failed one, and ends with every failure', { tags: 'slow' }, async () => {
  const { hasPassed, output } = await lint({
    first: ['node', '-e', 'console.error("a mistake"); process.exitCode = 1'],
    second: ['helios-no-such-program'],
    third: ['node', '-e', ''],
  })
  expect(hasPassed).toBe(false)
  expect(output).toContain('✓ third')
  expect(output).toMatch(
    /FAIL first\na mistake\n\n FAIL second\n.* can't be run: .*\n\n2 of 3 checks failed: first, second$/,
  )
})

it('lint names each stale generated file and its command, and passes after that command', {
  tags: 'slow',
}, async () => {
  const root = tempDirectory('helios-lint-')
  const generator = join(root, 'generator.mjs')
  writeFileSync(
    generator,
    `import { writeOrCheck } from ${JSON.stringify(scriptUrl('docs/write-or-check.mjs'))}
    const files = { 'current.md': 'a\\n', 'stale.md': 'a\\nb\\n', 'docs/new.md': 'a\\n', 'old.md': null }
    writeOrCheck(Object.entries(files), { root: ${JSON.stringify(root)}, command: 'npm run pages' })`,
  )
  writeFileSync(join(root, 'current.md'), 'a\r\n')
  writeFileSync(join(root, 'stale.md'), 'a\nc\n')
  writeFileSync(join(root, 'old.md'), 'a\n')
  const check = { pages: ['node', generator, '--check'] }

  const { hasPassed, output } = await lint(check)
  expect(hasPassed).toBe(false)
  expect(output.split('\n').filter((line) => line.includes('.md'))).toEqual([
    'stale.md:2 is stale: run `npm run pages`',
    'docs/new.md is missing: run `npm run pages`',
    'old.md is no longer generated: run `npm run pages`',
  ])
  expect(readFileSync(join(root, 'stale.md'), 'utf8')).toBe('a\nc\n')

  await lint({ pages: ['node', generator] })
  expect(existsSync(join(root, 'old.md'))).toBe(false)
  expect((await lint(check)).hasPassed).toBe(true)
})

it('an exceeded size budget is reported with its excess and the constant that sets it', () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const contents = tempDirectory('helios-lint-')
  writeFileSync(join(contents, 'new.js'), 'export {}\n')
  // An entry point without a limit has a budget of 0.
  const manifest = { name: 'helios-raft', exports: { './core': { default: 'new.js' }, './new': { default: 'new.js' } } }
  expect(problemsOfSize({ contents, manifest, paths: ['new.js'], packedBytes: 1e9 })).toEqual([
    expect.stringMatching(
      /^the packed file has 1000000000 bytes, \d+ above its budget of \d+\..* RECORDED\['packed'\] /,
    ),
    'the code that helios-raft/new loads has 10 bytes, 10 above its budget of 0. Make it smaller: ' +
      "raising RECORDED['./new'] in scripts/release/package-size.mjs needs a maintainer's approval.",
  ])
})

it('the packed file may exceed its recorded size by 5 %, and by no byte more', () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const problemsAt = (packedBytes: number) => problemsOfSize({ manifest: { exports: {} }, paths: [], packedBytes })
  expect(problemsAt(3_231_555)).toEqual([])
  expect(problemsAt(3_231_556)).toHaveLength(1)
})
