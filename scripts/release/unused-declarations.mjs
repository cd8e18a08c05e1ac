// Removes the type declarations that no entry point reaches, and their maps. `exports` hides them from a user's
// compiler, and an editor that follows a declaration map continues in src.
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import ts from 'typescript'

/** @param stage - the staging directory, which contains only the compiled package */
export function removeUnusedDeclarations(stage) {
  const { exports } = JSON.parse(readFileSync(join(stage, 'package.json'), 'utf8'))
  const used = new Set(Object.values(exports).flatMap(({ types }) => (types === undefined ? [] : [join(stage, types)])))
  for (const file of used) {
    const { importedFiles, referencedFiles } = ts.preProcessFile(readFileSync(file, 'utf8'))
    const paths = [...importedFiles.filter(({ fileName }) => fileName.startsWith('.')), ...referencedFiles]
    for (const { fileName } of paths) used.add(join(dirname(file), fileName.replace(/\.js$/, '.d.ts')))
  }
  const dist = join(stage, 'dist')
  for (const name of readdirSync(dist, { recursive: true })) {
    const file = join(dist, name)
    if (/\.d\.ts(\.map)?$/.test(file) && !used.has(file.replace(/\.map$/, ''))) rmSync(file)
  }
}
