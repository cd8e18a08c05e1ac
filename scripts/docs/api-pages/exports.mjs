// What the entries of the package export, as the compiler sees it in the built types, and the page and heading that each name has.
import { readFileSync } from 'node:fs'
import { join, posix, sep } from 'node:path'
import ts from 'typescript'

/** The compiler's view of all entries of package.json that have types: `{ checker, entries, isOurs }`. */
export function readEntries(root) {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const places = Object.entries(exports).filter(([, { types }]) => types !== undefined)
  const files = places.map(([, { types }]) => join(root, types))
  const program = ts.createProgram(files, {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
    types: [],
    strict: true,
    skipLibCheck: true,
  })
  const checker = program.getTypeChecker()
  const entries = places.map(([place], at) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(files[at]))
    const found = checker
      .getExportsOfModule(module)
      .map((each) => ({ name: each.name, symbol: resolved(checker, each) }))
      .filter(({ symbol }) => !isDeprecated(symbol))
    const names = found.sort((one, other) => (one.name.toLowerCase() < other.name.toLowerCase() ? -1 : 1))
    return { name: place === '.' ? 'helios-raft' : place.slice(2), specifier: posix.join('helios-raft', place), names }
  })
  const dist = join(root, 'dist') + sep
  /** Whether it is declared in this package. */
  const isOurs = (symbol) =>
    symbol.declarations?.some((each) => join(each.getSourceFile().fileName).startsWith(dist)) ?? false
  return { checker, entries, isOurs }
}

export function resolved(checker, symbol) {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
}

/** The reference shows only the current names. */
export function isDeprecated(symbol) {
  return symbol.getJsDocTags().some(({ name }) => name === 'deprecated')
}

const KINDS = [
  [ts.SymbolFlags.Class, 'class'],
  [ts.SymbolFlags.Function, 'function'],
  [ts.SymbolFlags.Variable, 'value'],
]

/** 'class', 'function', 'value' or 'type'. */
export function kindOf(symbol) {
  return KINDS.find(([flag]) => symbol.flags & flag)?.[1] ?? 'type'
}
