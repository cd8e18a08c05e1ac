// Tests how `npm run lint` reports failed checks, stale generated files and an exceeded size budget.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const scriptUrl = (path: string): string => new URL(`../../../scripts/${path}`, import.meta.url).href
const { runChecks } = await import(scriptUrl('lint/run-checks.mjs'))
const { problemsOfSize, RECORDED_ROOT_BYTES } = await import(scriptUrl('release/package-size.mjs'))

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

/** Checks a package whose two entry points load the given numbers of bytes. */
function checkSizes({ rootBytes, coreBytes }: { rootBytes: number; coreBytes: number }) {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const contents = tempDirectory('helios-lint-')
  writeFileSync(join(contents, 'root.js'), ';'.repeat(rootBytes))
  writeFileSync(join(contents, 'core.js'), ';'.repeat(coreBytes))
  const manifest = { name: 'helios-raft', exports: { '.': { default: 'root.js' }, './core': { default: 'core.js' } } }
  const problems = problemsOfSize({ contents, manifest, paths: ['root.js', 'core.js'], packedBytes: 1e9 })
  return { problems, printed: log.mock.calls.join('\n') }
}

it('the root entry point may exceed its recorded size by 10 %, and by no byte more', () => {
  const budgetBytes = Math.floor(RECORDED_ROOT_BYTES * 1.1)
  expect(checkSizes({ rootBytes: budgetBytes, coreBytes: 1 }).problems).toEqual([])
  expect(checkSizes({ rootBytes: budgetBytes + 1, coreBytes: 1 }).problems).toEqual([
    expect.stringMatching(/ 1 bytes above .*RECORDED_ROOT_BYTES/),
  ])
})

it('the sizes of the package and of the other entry points are printed, and fail no check', () => {
  const { problems, printed } = checkSizes({ rootBytes: 1, coreBytes: 5_000_000 })
  expect(problems).toEqual([])
  expect(printed).toMatch(/1,000,000,000 .*\n.*5,000,001 .* 2 files\n.*\n.*5,000,000 .*helios-raft\/core/)
})
