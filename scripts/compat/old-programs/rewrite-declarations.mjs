// Rewrites a release's declaration file, so that the compiler can compare each export with today's on its own.
//
// An exported `X` is renamed to `X$old`, and `X` then means today's, as it does in an old program after an upgrade. A
// difference is therefore reported once, for the export that has it, and not for every export that mentions that one.
import { ts } from './declarations.mjs'

/**
 * Returns the rewritten text.
 * @param replacements - maps a declared name to today's export of it, as `{ name, specifier }`
 */
export function rewriteDeclarations(text, replacements) {
  const source = ts.createSourceFile('old.d.ts', text, ts.ScriptTarget.Latest, true)
  const imports = [...replacements].map(
    ([local, { name, specifier }]) => `import { ${name} as ${local} } from '${specifier}'; export { ${local} };`,
  )
  const constructors = source.statements.filter(ts.isClassDeclaration).map(constructorType)
  return [print(source, replacements), ...imports, ...constructors].join('\n')
}

/**
 * Reduces `Plain` and `IfPlain` to their result for plain data. The compiler overflows when it compares their recursion
 * for an unknown argument, so the frozen programs probe these two instead.
 */
export function withoutPlainChecks(text) {
  if (!/\btype (If)?Plain</.test(text)) return text
  const source = ts.createSourceFile('types.d.ts', text, ts.ScriptTarget.Latest, true)
  const resultParameter = { Plain: 0, IfPlain: 1 }
  return source.statements
    .filter((node) => ts.isTypeAliasDeclaration(node) && Object.hasOwn(resultParameter, node.name.text))
    .reduceRight((rest, { name, typeParameters, type }) => {
      const result = typeParameters[resultParameter[name.text]].name.text
      return `${rest.slice(0, type.pos)} ${result}${rest.slice(type.end)}`
    }, text)
}

/** Returns the constructors that a user can call. */
export function publicConstructors(declaration) {
  if (!ts.isClassDeclaration(declaration) || hasModifier(declaration, ts.ModifierFlags.Abstract)) return []
  const isPublic = (member) => !hasModifier(member, ts.ModifierFlags.NonPublicAccessibilityModifier)
  return declaration.members.filter(ts.isConstructorDeclaration).filter(isPublic)
}

function print(node, replacements) {
  if (ts.isIdentifier(node) && isTopLevelName(node) && replacements.has(node.text)) return ` ${node.text}$old`
  if (ts.isClassElement(node) && isInternal(node)) return ''
  if (isMethod(node)) return printAsProperty(node, replacements)
  const { text } = node.getSourceFile()
  let printed = ''
  let position = node.pos
  node.forEachChild((child) => {
    printed += text.slice(position, child.pos) + print(child, replacements)
    position = child.end
  })
  return printed + text.slice(position, node.end)
}

function isTopLevelName(identifier) {
  const { parent } = identifier
  return parent.name === identifier && (ts.isVariableDeclaration(parent) || ts.isSourceFile(parent.parent))
}

/** Private members would make two copies of a class unrelated. Protected ones with `_` implement abstract-level. */
function isInternal(member) {
  if (member.name === undefined) return false
  if (ts.isPrivateIdentifier(member.name) || hasModifier(member, ts.ModifierFlags.Private)) return true
  return hasModifier(member, ts.ModifierFlags.Protected) && member.name.getText().startsWith('_')
}

/** The compiler accepts a narrowed parameter of a method, even with `strict`, but not that of a function property. */
function printAsProperty(method, replacements) {
  const headOf = ({ modifiers = [], name }) => [...modifiers, name].map((node) => node.getText()).join(' ')
  const overloads = method.parent.members.filter((member) => isMethod(member) && headOf(member) === headOf(method))
  if (method !== overloads[0]) return ''
  const list = (nodes) => nodes.map((node) => print(node, replacements)).join(',')
  const types = overloads.map(({ typeParameters, parameters, type }) => {
    const generics = typeParameters ? `<${list(typeParameters)}>` : ''
    return `(${generics}(${list(parameters)}) => ${print(type, replacements)})`
  })
  return `\n${headOf(method)}${method.questionToken ? '?' : ''}: ${types.join(' & ')};`
}

/** Constructors are compared as leniently as methods, so each class gets a constructor type `X$new` beside it. */
function constructorType(declaration) {
  const list = (nodes) => nodes.map((node) => node.getText()).join(', ')
  const generics = declaration.typeParameters ? `<${list(declaration.typeParameters)}>` : ''
  const signatures = publicConstructors(declaration).map(
    ({ parameters }) => `new ${generics}(${list(parameters)}): unknown`,
  )
  return `export type ${declaration.name.text}$new = { ${signatures.join('; ')} };`
}

const isMethod = (node) => ts.isMethodSignature(node) || ts.isMethodDeclaration(node)
const hasModifier = (node, flags) => (ts.getCombinedModifierFlags(node) & flags) !== 0
