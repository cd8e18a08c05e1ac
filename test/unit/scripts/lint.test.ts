// Tests how `npm run lint` reports failed checks, stale generated files and the sizes of the package.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const scriptUrl = (path: string): string => new URL(`../../../scripts/${path}`, import.meta.url).href
const { runChecks } = await import(scriptUrl('lint/run-checks.mjs'))
const { describeSizes } = await import(scriptUrl('release/package-size.mjs'))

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

it("the root entry point's size counts only the code that its exports reach, and the package's size counts all", {
  tags: 'slow',
}, async () => {
  const contents = tempDirectory('helios-lint-')
  const files = {
    'root.js': "export { used } from './shared.js'\nexport { pack } from 'msgpackr'\n",
    'shared.js': `export const used = '${'u'.repeat(20_000)}'\nexport const unused = '${'x'.repeat(5_000_000)}'\n`,
  }
  for (const [path, text] of Object.entries(files)) writeFileSync(join(contents, path), text)
  const manifest = { exports: { '.': { default: './root.js' } } }
  expect(await describeSizes({ contents, manifest, paths: Object.keys(files), packedBytes: 1e9 })).toEqual([
    expect.stringMatching(/^ +20,\d{3} bytes {2}the root entry point/),
    '1,000,000,000 bytes  the packed file',
    expect.stringMatching(/^ 5,020,\d{3} bytes {2}the unpacked package, in 2 files$/),
  ])
})
