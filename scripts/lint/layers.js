// Enforces the layers of the architecture: which folder may import which, by value or as types only, and who may
// use Node's own modules. It resolves each specifier against the file that contains it, so that no spelling of a path
// gets around it. The rules are in ./import-rules; everything that they don't allow is refused. Source:
// docs/explanation/architecture.md.
import { basename, dirname, relative, resolve, sep } from 'node:path'
import { TREES } from './import-rules/index.js'

/** `node/lifecycle.ts` is in zone `node`; `stores/serial.ts` is in `stores/*.ts`, but `stores/memory/index.ts` is not. */
function liesIn(path, zone) {
  if (basename(zone) === '*.ts') return dirname(path) === dirname(zone)
  return path === zone || path.startsWith(`${zone}/`)
}

/** The path of `file` in `tree`, or null when it lies outside. */
function pathIn(tree, root, file) {
  const path = relative(resolve(root, tree.root), file).split(sep).join('/')
  return path.startsWith('..') ? null : path
}

/** Why `file` may not import `specifier`, or null. */
function refusal({ root, file, specifier, isTypeOnly }) {
  const tree = TREES.find((each) => pathIn(each, root, file) !== null)
  if (tree === undefined) return `${file} is in no tree: give it one in scripts/lint/import-rules`
  const from = pathIn(tree, root, file)
  const rule = tree.rules.find(({ zone }) => liesIn(from, zone))
  if (rule === undefined) return `${from} is in no layer: give it one in scripts/lint/import-rules`
  if (!specifier.startsWith('.')) return refusalOfPackage(rule, specifier, isTypeOnly)
  if (rule.compiled && pathIn({ root: 'dist' }, root, resolve(dirname(file), specifier)) !== null) return null
  if (tree.shared?.some((path) => resolve(root, path) === resolve(dirname(file), specifier))) return null
  const target = pathIn(tree, root, resolve(dirname(file), specifier).replace(/\.js$/, '.ts'))
  if (target === null) return `${rule.zone} must not import '${specifier}', which lies outside ${tree.root}`
  if (liesIn(target, rule.zone)) return null
  if (rule.values.some((zone) => liesIn(target, zone))) return null
  if (!rule.types.some((zone) => liesIn(target, zone))) return `${rule.zone} must not import ${target}`
  return isTypeOnly ? null : `${rule.zone} may import only types from ${target}: use 'import type'`
}

function refusalOfPackage(rule, specifier, isTypeOnly) {
  if (specifier.startsWith('node:')) {
    return rule.builtins ? null : `${rule.zone} must not import '${specifier}': it has to run without Node`
  }
  const name = specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')
  if (rule.packages.includes(name)) return null
  return `${rule.zone} must not import ${isTypeOnly ? 'types of ' : ''}the package '${specifier}'`
}

function isTypeImport(node) {
  if ((node.importKind ?? node.exportKind) === 'type') return true
  const specifiers = node.specifiers ?? []
  return specifiers.length > 0 && specifiers.every((each) => (each.importKind ?? each.exportKind) === 'type')
}

/** Lint rule: every import, export-from, import() and import type obeys the rules of its tree. */
export const layers = {
  meta: { type: 'problem', docs: { description: 'imports go down the layers only' }, schema: [] },
  create(context) {
    function check(source, isTypeOnly) {
      if (source === null || source === undefined) return
      if (typeof source.value !== 'string') {
        context.report({ node: source, message: 'an import has a literal specifier' })
        return
      }
      const specifier = source.value
      const message = refusal({ root: context.cwd, file: context.filename, specifier, isTypeOnly })
      if (message !== null) context.report({ node: source, message })
    }
    return {
      ImportDeclaration: (node) => check(node.source, isTypeImport(node)),
      ExportNamedDeclaration: (node) => check(node.source, isTypeImport(node)),
      ExportAllDeclaration: (node) => check(node.source, node.exportKind === 'type'),
      ImportExpression: (node) => check(node.source, false),
      TSImportType: (node) => check(node.source ?? node.argument?.literal, true),
    }
  },
}

/** Lint rule: what plays the user (examples, benchmarks, integration and package tests) never reaches into src or dist. */
export const publicOnly = {
  meta: { type: 'problem', docs: { description: 'the library is imported by its public subpaths' }, schema: [] },
  create(context) {
    function check(source) {
      if (typeof source?.value !== 'string' || !source.value.startsWith('.')) return
      const path = relative(context.cwd, resolve(dirname(context.filename), source.value))
      if (!/^(src|dist)(\/|$)/.test(path.split(sep).join('/'))) return
      const message = `import the library as 'helios-raft' or one of its subpaths, as a user would, not '${source.value}'`
      context.report({ node: source, message })
    }
    return {
      ImportDeclaration: (node) => check(node.source),
      ExportNamedDeclaration: (node) => check(node.source),
      ExportAllDeclaration: (node) => check(node.source),
      ImportExpression: (node) => check(node.source),
      TSImportType: (node) => check(node.source ?? node.argument?.literal),
    }
  },
}
