// Reads the exports of the package's entry points from the built type declarations.
import { readFileSync } from 'node:fs'
import { join, posix, sep } from 'node:path'
import ts from 'typescript'

/** Loads every package.json entry point that has types into the compiler. Returns `{ checker, entries, isOurs }`. */
export function readEntries(root) {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const places = Object.entries(exports).filter(([, { types }]) => types !== undefined)
  const files = places.map(([, { types }]) => join(root, types))
  const program = ts.createProgram(files, {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    lib: ['lib.es2025.d.ts', 'lib.esnext.disposable.d.ts'],
    types: [],
    strict: true,
    skipLibCheck: true,
  })
  const checker = program.getTypeChecker()
  const entries = places.map(([place], at) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(files[at]))
    // A class that is exported with `export type` is no property of the module, so programs get only its type.
    const isValue = ({ name }) => checker.getPropertyOfType(checker.getTypeOfSymbol(module), name) !== undefined
    const found = checker.getExportsOfModule(module).map((each) => {
      const symbol = resolved(checker, each)
      return { name: each.name, symbol, kind: isValue(each) ? kindOf(symbol) : 'type' }
    })
    const names = found.sort((one, other) => (one.name.toLowerCase() < other.name.toLowerCase() ? -1 : 1))
    return { name: place === '.' ? 'helios-raft' : place.slice(2), specifier: posix.join('helios-raft', place), names }
  })
  const dist = join(root, 'dist') + sep
  /** Returns whether a symbol is declared in this package. */
  const isOurs = (symbol) =>
    symbol.declarations?.some((each) => join(each.getSourceFile().fileName).startsWith(dist)) ?? false
  return { checker, entries, isOurs }
}

export function resolved(checker, symbol) {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
}

const KINDS = [
  [ts.SymbolFlags.Class, 'class'],
  [ts.SymbolFlags.Function, 'function'],
  [ts.SymbolFlags.Variable, 'value'],
]

/** Returns how a symbol is declared, whichever way it is exported: 'class', 'function', 'value' or 'type'. */
export function kindOf(symbol) {
  return KINDS.find(([flag]) => symbol.flags & flag)?.[1] ?? 'type'
}
