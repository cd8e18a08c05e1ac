// Builds import graphs and finds cycles in them.
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import ts from 'typescript'
import { pathsBelow } from '../support/paths.js'

/** Maps each file or folder to those that it imports. */
export type Graph = ReadonlyMap<string, readonly string[]>

/** What each file of a tree imports. Files are paths in the tree, packages are names. */
export function importsOf(root: string, imports: 'values' | 'values and types'): Graph {
  const files = pathsBelow(root).filter((name) => /(?<!\.d)\.ts$/.test(name))
  return new Map(
    files.map((name) => {
      const source = readFileSync(join(root, name), 'utf8')
      const specifiers = ts
        .preProcessFile(imports === 'values' ? withoutTypes(source) : source)
        .importedFiles.map(({ fileName }) => fileName)
      return [name, specifiers.map((specifier) => pathOf(name, specifier))]
    }),
  )
}

/**
 * Removes what verbatimModuleSyntax erases: `import type` and `import('x').Type`. Running the compiler for this would
 * take seconds.
 */
function withoutTypes(source: string): string {
  return source.replace(/^(import|export) type [^']+ from '[^']+'|\bimport\('[^']+'\)\.(?=[A-Z])/gm, '')
}

function pathOf(from: string, specifier: string): string {
  if (!specifier.startsWith('.')) return specifier
  return posix.join(posix.dirname(from), specifier).replace(/\.js$/, '.ts')
}

/** Returns the first cycle found, as a path that ends where it starts, or an empty array. */
export function findCycle(graph: Graph): readonly string[] {
  const done = new Set<string>()
  function visit(file: string, path: readonly string[]): readonly string[] {
    if (path.includes(file)) return [...path.slice(path.indexOf(file)), file]
    if (done.has(file)) return []
    for (const next of graph.get(file) ?? []) {
      const cycle = visit(next, [...path, file])
      if (cycle.length > 0) return cycle
    }
    done.add(file)
    return []
  }
  return [...graph.keys()].map((file) => visit(file, [])).find((cycle) => cycle.length > 0) ?? []
}
