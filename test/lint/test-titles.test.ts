// A failing test is reported by its title alone, so a title must name its subject, and not rely on the text of its
// `describe`.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { expect, it } from 'vitest'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Verbs that can't begin a title. Those that are also common plural nouns, such as "reads" or "logs", are left out. */
const VERBS = new Set(
  `is isn't are aren't was wasn't were has hasn't have haven't does doesn't do don't can can't cannot should must won't
  abandons accepts adds allows applies asks becomes begins bootstraps closes continues creates decides decodes deletes
  delivers detects elects encodes ends evicts fails finds fits frees gets gives goes holds ignores keeps leaves lets
  loses makes needs opens outlasts passes prints refuses rejects removes repeats resolves returns says sends shows
  skips stays succeeds survives takes throws uses verifies warns works yields`.split(/\s+/),
)

/** A prefix that cites hazards or a section of the paper, such as "H20: " or "§5.4: ". */
const CITATION = /^(?:H\d|§)[^:]*: /

it('no test title begins with a verb that has no subject', { tags: 'slow' }, () => {
  const titles = testFiles().flatMap((file) =>
    titlesIn(readFileSync(join(root, file), 'utf8')).map((title) => ({ file, title })),
  )
  expect(titles).not.toEqual([])
  expect(titles.filter(({ title }) => lacksSubject(title)).map(({ file, title }) => `${file}: ${title}`)).toEqual([])
})

it.each([
  "it('is refused', () => {})",
  'test("H20: doesn\'t vote", () => {})',
  "it.each([1])('keeps %i entries', () => {})",
  "test.skipIf(false).each([[1]])(\n'are %i', { timeout: 1 }, () => {})",
  'describe("a log", () => it(`holds ${count} entries`, () => {}))',
])('the title check finds the missing subject in %j', (source) => {
  expect(titlesIn(source).map(lacksSubject)).toEqual([true])
})

it('the title check accepts a title that begins with a noun, and ignores other calls', () => {
  const source = "it('reads are served', () => {}); it('isLeader is set', () => {}); pattern.test('is this', 1)"
  expect(titlesIn(source).map(lacksSubject)).toEqual([false, false])
})

/** Returns the TypeScript files in every `test` folder, because helpers can declare tests too. */
function testFiles(): readonly string[] {
  return ['test', ...readdirSync(join(root, 'examples')).map((name) => `examples/${name}/test`)]
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap(sourcesIn)
}

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`
    if (entry.isDirectory()) return ['dist', 'node_modules'].includes(entry.name) ? [] : sourcesIn(path)
    return entry.name.endsWith('.ts') ? [path] : []
  })
}

/** Returns the titles of all `it` and `test` calls, with any modifiers. A template is cut at its first expression. */
function titlesIn(source: string): readonly string[] {
  const titles: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && isTestFunction(node.expression)) {
      const [title] = node.arguments
      if (title !== undefined && ts.isStringLiteralLike(title)) titles.push(title.text)
      if (title !== undefined && ts.isTemplateExpression(title)) titles.push(title.head.text)
    }
    ts.forEachChild(node, visit)
  }
  if (/\b(?:it|test)[.(]/.test(source)) visit(ts.createSourceFile('source.ts', source, ts.ScriptTarget.Latest))
  return titles
}

function isTestFunction(node: ts.Expression): boolean {
  if (ts.isCallExpression(node) || ts.isPropertyAccessExpression(node)) return isTestFunction(node.expression)
  return ts.isIdentifier(node) && ['it', 'test'].includes(node.text)
}

function lacksSubject(title: string): boolean {
  const [word = ''] = title.replace(CITATION, '').split(/[ ,]/)
  return VERBS.has(word)
}
