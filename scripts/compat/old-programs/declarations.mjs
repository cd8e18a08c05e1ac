// Loads a built package's declarations into the compiler, and lists its exports. It uses the JavaScript compiler,
// because the native one has no stable API.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Loaded with `require`, because `import` first scans its 9 MB for export names. */
export const ts = createRequire(import.meta.url)('typescript')

const OPTIONS = {
  strict: true,
  exactOptionalPropertyTypes: true,
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  // Without them, `AbortSignal`, `Buffer` and the like would silently count as `any`.
  types: ['node'],
  typeRoots: [fileURLToPath(new URL('../../../node_modules/@types', import.meta.url))],
  noEmit: true,
}
/** Shared by all programs, because parsing is most of their cost. */
const parsed = new Map()

/** Joins paths in the compiler's form, which has forward slashes on every platform. */
export const pathOf = (...parts) => join(...parts).replaceAll(sep, '/')

/** Maps each import specifier of a package, such as `helios-raft/tcp`, to its declaration file. */
export function entryPointsOf(folder) {
  const { name, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const typed = Object.entries(exports).filter(([, { types }]) => types !== undefined)
  return new Map(typed.map(([subpath, { types }]) => [name + subpath.slice(1), pathOf(folder, types)]))
}

/** Lists a package's exports, each with its declarations. `isValue` is false for a class exported only as a type. */
export function exportsOf(folder) {
  const entryPoints = entryPointsOf(folder)
  const program = createProgram([...entryPoints.values()])
  const checker = program.getTypeChecker()
  return [...entryPoints].flatMap(([entryPoint, file]) => {
    const source = program.getSourceFile(file)
    if (source === undefined) throw new Error(`${file} is missing. Run \`npm run build\`.`)
    const module = checker.getSymbolAtLocation(source)
    const values = checker.getTypeOfSymbol(module)
    return checker.getExportsOfModule(module).map((symbol) => {
      const { flags, declarations } = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      const isValue = checker.getPropertyOfType(values, symbol.name) !== undefined
      const isType = (flags & ts.SymbolFlags.Type) !== 0
      return { entryPoint, name: symbol.name, declarations, isValue, isType }
    })
  })
}

/** Creates a program that reads each file through `read`, so that a caller can change it without writing to disk. */
export function createProgram(rootFiles, read = ts.sys.readFile) {
  const host = ts.createCompilerHost(OPTIONS)
  host.getSourceFile = (file, options) => {
    const text = read(file)
    if (text === undefined) return undefined
    if (parsed.get(file)?.text !== text) {
      const withoutDocs = { ...options, jsDocParsingMode: ts.JSDocParsingMode.ParseNone }
      parsed.set(file, ts.createSourceFile(file, text, withoutDocs, true))
    }
    return parsed.get(file)
  }
  return ts.createProgram(rootFiles, OPTIONS, host)
}
