// Finds the state machines in the documentation's code blocks and examples, and turns each into a module whose default
// export creates a new instance. The module holds only what the state machine refers to, so no node or server starts.
import ts from 'typescript'
import { read } from '../../unit/docs/references.js'

export interface FoundMachine {
  readonly page: string
  readonly line: number
  /** Whether the code block quotes a source file. Such a state machine must be covered by that file's own tests. */
  readonly isQuote: boolean
  /** Whether the state machine's `snapshot` has an empty body, as in samples that illustrate something else. */
  readonly isPlaceholder: boolean
  /** The source of the module, as JavaScript. */
  readonly module: string
}

const BLOCK = /(<!-- quote: .+\n)?^ *```(?:js|ts)\n([^]*?)^ *```/gm

/** @param page - a Markdown page, or a JavaScript file */
export function findStateMachines(page: string): FoundMachine[] {
  const text = read(page)
  const blocks = page.endsWith('.md')
    ? [...text.matchAll(BLOCK)].map(({ index, 1: quote, 2: code = '' }) => ({ index, quote, code }))
    : [{ index: 0, quote: undefined, code: text }]
  return blocks.flatMap(({ index, quote, code }) => {
    const file = ts.createSourceFile('sample.ts', code, ts.ScriptTarget.Latest, true)
    return descendantsOf(file)
      .filter(isStateMachine)
      .map((machine) => ({
        page,
        line: text.slice(0, text.indexOf(code, index) + machine.getStart()).split('\n').length,
        isQuote: quote !== undefined,
        isPlaceholder: /snapshot\(\) \{\}/.test(machine.getText()),
        module: toJavaScript(moduleOf(machine)),
      }))
  })
}

/** Removes the types from a sample. Imports of `.mts` files become imports of `.mjs` files. */
export function toJavaScript(code: string): string {
  const compilerOptions = {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.ESNext,
    rewriteRelativeImportExtensions: true,
  }
  return ts.transpileModule(code, { compilerOptions }).outputText
}

function descendantsOf(node: ts.Node): ts.Node[] {
  const all = [node]
  node.forEachChild((child) => void all.push(...descendantsOf(child)))
  return all
}

function isStateMachine(node: ts.Node): boolean {
  // Require a closing brace, to skip the signature of `createStateMachine` in the API reference, which also parses as a
  // call.
  if (ts.isCallExpression(node)) return /^createStateMachine\b[^]*\}/.test(node.getText())
  if (!ts.isClassLike(node) && !ts.isObjectLiteralExpression(node)) return false
  const members: readonly ts.NamedDeclaration[] = ts.isClassLike(node) ? node.members : node.properties
  const has = (name: string): boolean => members.some((member) => member.name?.getText() === name)
  const base = ts.isClassLike(node) ? node.heritageClauses?.[0]?.types[0]?.expression.getText() : undefined
  return base === 'LevelState' || (has('apply') && (has('snapshot') || base !== undefined))
}

function moduleOf(machine: ts.Node): string {
  const needed = [...declarationsUsedBy(machine)].sort((one, other) => one.pos - other.pos)
  const textOf = (node: ts.Node): string => node.getText().replace(/^export /, '')
  const imports = needed.filter(ts.isImportDeclaration).map(textOf)
  // The declarations go inside the factory function, so that instances share no variables.
  const locals = needed
    .filter((declaration) => !ts.isImportDeclaration(declaration))
    .map((declaration) => (ts.isParameter(declaration) ? 'const ' : '') + textOf(declaration))
  const instance = ts.isClassLike(machine) ? `new (${textOf(machine)})()` : textOf(machine)
  const [own = 'machine'] = ts.isVariableDeclaration(machine.parent) ? namesOf(machine.parent) : []
  return [...imports, 'export default function () {', ...locals, `const ${own} = ${instance}`, `return ${own} }`].join(
    '\n',
  )
}

/**
 * Returns the statements in the enclosing scopes that declare a name which the machine uses, directly or not. A
 * factory's parameter with a default counts too.
 */
function declarationsUsedBy(machine: ts.Node): Set<ts.Node> {
  const visible: ts.Node[] = []
  for (let inner = machine; !ts.isSourceFile(inner); inner = inner.parent) {
    const { parent } = inner
    if (ts.isArrowFunction(parent)) visible.push(...parent.parameters.filter(({ initializer }) => initializer))
    if (ts.isBlock(parent) || ts.isSourceFile(parent)) {
      visible.push(...parent.statements.filter((each) => each !== inner))
    }
  }
  const used = new Set<ts.Node>([machine])
  for (const user of used) {
    const names = freeNamesOf(user)
    for (const statement of visible) if (namesOf(statement).some((name) => names.has(name))) used.add(statement)
  }
  used.delete(machine)
  return used
}

/** Returns the variables that `node` uses but doesn't declare anywhere inside itself. */
function freeNamesOf(node: ts.Node): Set<string> {
  const all = descendantsOf(node)
  const isName = (each: ts.Identifier): boolean =>
    (each.parent as ts.NamedDeclaration).name === each && !ts.isShorthandPropertyAssignment(each.parent)
  const declared = new Set(all.filter(isBinding).map(({ name }) => name?.getText()))
  const names = all.filter(ts.isIdentifier).filter((each) => !isName(each) && !declared.has(each.text))
  return new Set(names.map(({ text }) => text))
}

function isBinding(node: ts.Node): node is ts.NamedDeclaration {
  return ts.isVariableDeclaration(node) || ts.isParameter(node) || ts.isBindingElement(node)
}

/** Returns the names that a statement or declaration adds to its scope. */
function namesOf(node: ts.Node): string[] {
  if (ts.isVariableStatement(node)) return node.declarationList.declarations.flatMap(namesOf)
  const isDeclaration = isBinding(node) || ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node)
  const names = ts.isImportDeclaration(node) ? node.importClause : isDeclaration ? node.name : undefined
  return names === undefined
    ? []
    : descendantsOf(names)
        .filter(ts.isIdentifier)
        .map(({ text }) => text)
}
