// Compares the exports of two built packages. A value must be usable as the old one. A type must be assignable in both
// directions, because users both receive and implement types; a class only in the first.
import { createProgram, entryPointsOf, exportsOf, pathOf, ts } from './declarations.mjs'
import { removedMembers } from './removed-members.mjs'
import { publicConstructors, rewriteDeclarations, withoutPlainChecks } from './rewrite-declarations.mjs'

/**
 * Returns how many exports the release has, and `compare`, which lists differences as `{ entryPoint, name, cause }`.
 * Its option `edit`, a function `(file, text) => text`, first changes the release's declarations. `names` limits it to
 * some exports.
 * @param folders - the packages' folders, as `{ release, today }`
 */
export function exportComparison(folders) {
  const oldExports = exportsOf(folders.release)
  const todaysExports = exportsOf(folders.today)
  const entryPoints = entryPointsOf(folders.today)
  const removals = []
  const kept = []
  for (const old of oldExports) {
    const cause = removalOf(old, { todaysExports, entryPoints })
    if (cause === null) kept.push({ ...old, specifier: specifierOf(entryPoints.get(old.entryPoint)) })
    else removals.push({ entryPoint: old.entryPoint, name: old.name, cause })
  }
  const compare = ({ edit = (_, text) => text, names }) => {
    const checks = kept.filter(({ name }) => names?.includes(name) ?? true).flatMap(checksOf)
    return [...removals, ...runChecks(checks, { folders, read: readerOf(kept, { folders, edit }) })]
  }
  return { exportCount: oldExports.length, compare }
}

function removalOf({ entryPoint, name, isValue, isType }, { todaysExports, entryPoints }) {
  if (!entryPoints.has(entryPoint)) return 'Its entry point is removed.'
  const today = todaysExports.find((each) => each.entryPoint === entryPoint && each.name === name)
  if (today === undefined) return 'It is no longer exported.'
  if (isValue && !today.isValue) return 'It is no longer exported as a value.'
  if (isType && !today.isType) return 'It is no longer exported as a type.'
  return null
}

/** Compiles one assignment per line, so that a diagnostic's line identifies its check. */
function runChecks(checks, { folders, read }) {
  const main = pathOf(folders.release, 'checks.mts')
  const lines = checks.map(({ from, to }) => `{ const to: ${to} = null! as ${from} }`)
  const program = createProgram([main], (file) => (file === main ? lines.join('\n') : read(file)))
  const source = program.getSourceFile(main)
  const diagnostics = [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)]
  const checker = program.getTypeChecker()
  const isOld = (declaration) => declaration.getSourceFile().fileName.startsWith(pathOf(folders.release, 'dist/'))
  const failed = new Set()
  return checks.flatMap(({ entryPoint, name, problem, isOldTarget }, line) => {
    // An export's other checks mostly repeat its first cause.
    if (failed.has(`${entryPoint} ${name}`)) return []
    const causes = diagnostics
      .filter(({ start }) => source.getLineAndCharacterOfPosition(start).line === line)
      .map(({ messageText }) => `${problem}:\n${readable(messageText)}`)
    if (isOldTarget && causes.length === 0) {
      const [{ type, initializer }] = source.statements[line].statements[0].declarationList.declarations
      const types = { old: checker.getTypeFromTypeNode(type), today: checker.getTypeFromTypeNode(initializer.type) }
      causes.push(...removedMembers(types, { checker, isOld }).map((path) => `${name}${path} is removed.`))
    }
    if (causes.length > 0) failed.add(`${entryPoint} ${name}`)
    return causes.map((cause) => ({ entryPoint, name, cause }))
  })
}

function checksOf({ entryPoint, name, specifier, declarations, isValue, isType }) {
  const checks = []
  const [first] = declarations
  const old = `import('${specifierOf(first.getSourceFile().fileName)}').${first.name.text}`
  const today = `import('${specifier}').${name}`
  const use = (problem, types) => checks.push({ entryPoint, name, problem, ...types, isOldTarget: true })
  if (isValue) use('Code that uses it breaks', { from: `typeof ${today}`, to: `typeof ${old}$old` })
  if (isValue && publicConstructors(first).length > 0) {
    use('Code that constructs it breaks', { from: `typeof ${today}`, to: `${old}$new` })
  }
  if (!isType) return checks
  for (const typeArguments of typeArgumentsOf(declarations)) {
    const oldType = `${old}$old${typeArguments}`
    const todaysType = `${today}${typeArguments}`
    use('Code that receives it breaks', { from: todaysType, to: oldType })
    if (!declarations.some(ts.isClassDeclaration)) {
      checks.push({ entryPoint, name, problem: 'Code that provides it breaks', from: oldType, to: todaysType })
    }
  }
  return checks
}

/** Distinct arguments reveal swapped parameters, which `any` would hide. A second list relies on the defaults. */
function typeArgumentsOf(declarations) {
  const { typeParameters = [] } = declarations.find(
    (each) => !ts.isFunctionDeclaration(each) && !ts.isVariableDeclaration(each),
  )
  const all = typeParameters.map(({ constraint, name }) => (constraint ? 'any' : `{ is${name.text}: true }`))
  const required = all.filter((_, at) => typeParameters[at].default === undefined)
  return new Set([all, required].map((list) => (list.length === 0 ? '' : `<${list.join(', ')}>`)))
}

function readerOf(kept, { folders, edit }) {
  const oldDist = pathOf(folders.release, 'dist/')
  const todaysDist = pathOf(folders.today, 'dist/')
  // Subclasses use protected members, but the compiler compares them only within one class hierarchy.
  const unprotect = (text) => text.replace(/^(\s*)protected (?!constructor)/gm, '$1')
  return (file) => {
    const text = ts.sys.readFile(file)
    if (file.startsWith(todaysDist)) return unprotect(withoutPlainChecks(text))
    if (!file.startsWith(oldDist)) return text
    const declaredHere = kept.filter(({ declarations }) => declarations[0].getSourceFile().fileName === file)
    const replacements = new Map(declaredHere.map((each) => [each.declarations[0].name.text, each]))
    const edited = edit(file.slice(oldDist.length), text)
    return unprotect(rewriteDeclarations(withoutPlainChecks(edited), replacements))
  }
}

function readable(messageText) {
  const lines = ts.flattenDiagnosticMessageText(messageText, '\n').split('\n')
  const shorten = (line) => (line.length > 200 ? `${line.slice(0, 100)} … ${line.slice(-95)}` : line)
  return lines.map((line) => `  ${shorten(line.trim().replace(/import\("[^)]*\)\./g, ''))}`).join('\n')
}

const specifierOf = (declarationFile) => declarationFile.replace(/\.d\.ts$/, '.js')
