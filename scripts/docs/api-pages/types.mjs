// Types as written in the source, with each name linked to its heading.
import ts from 'typescript'
import { resolved } from './exports.mjs'

const WIDE = 100

/** Renders a type as code with links. `linkTo(symbol)` returns a link target, or undefined. */
export function linkedType(node, checker, linkTo) {
  const source = node.getSourceFile().text
  let text = ''
  let end = node.getStart()
  for (const { name, whole } of namesIn(node)) {
    const target = linkTo(resolved(checker, checker.getSymbolAtLocation(name) ?? { flags: 0 }))
    if (target === undefined) continue
    text += `${escaped(source.slice(end, whole.getStart()))}[${name.text}](${target})`
    end = whole.end
  }
  return `<code>${text}${escaped(source.slice(end, node.end))}</code>`
}

function namesIn(node) {
  const names = []
  const visit = (each) => {
    if (ts.isTypeReferenceNode(each) && ts.isIdentifier(each.typeName)) {
      names.push({ name: each.typeName, whole: each.typeName })
    }
    // The compiler writes import('./log-store.js').LogStore where a file doesn't import the name.
    if (ts.isImportTypeNode(each) && each.qualifier !== undefined) names.push({ name: each.qualifier, whole: each })
    ts.forEachChild(each, visit)
  }
  visit(node)
  return names.sort((one, other) => one.name.pos - other.name.pos)
}

function escaped(text) {
  const plain = text.replace(/\/\*\*[^]*?\*\/\s*/g, '').replace(/\s+/g, ' ')
  return plain
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/[|[\]*]/g, '\\$&')
}

/** Formats a declaration for display: without `export declare`, and with one parameter per line if it is too long. */
export function declared(node) {
  const plain = withNames(node)
    .replace(/^(export )?(declare )?/, '')
    .replace(/;$/, '')
  if (node.parameters === undefined) return plain.replace(/^ +/gm, (indent) => indent.replaceAll('    ', '  '))
  const text = inOneLine(plain)
  if (text.length <= WIDE || node.parameters.length === 0) return text
  const list = node.parameters.map((parameter) => inOneLine(withName(parameter)))
  return text.replace(list.join(', '), `\n${list.map((each) => `  ${each},\n`).join('')}`)
}

function inOneLine(code) {
  return code.replace(/\s+/g, ' ').replaceAll('; }', ' }')
}

/** Returns a parameter's name. A destructured parameter has none, so it gets a generic one. */
export function nameOfParameter({ name, type }) {
  if (ts.isIdentifier(name)) return name.text
  return type !== undefined && /Options\b/.test(type.getText()) ? 'options' : 'other'
}

function withName(parameter) {
  return parameter.getText().replace(parameter.name.getText(), nameOfParameter(parameter))
}

function withNames(node) {
  return (node.parameters ?? []).reduce(
    (text, parameter) => text.replace(parameter.getText(), withName(parameter)),
    node.getText(),
  )
}

/** Strips `| undefined` from an optional type, because `?` already implies it. */
export function withoutUndefined(type) {
  if (!ts.isUnionTypeNode(type)) return type
  const rest = type.types.filter((each) => each.kind !== ts.SyntaxKind.UndefinedKeyword)
  if (rest.length !== 1) return type
  return ts.isParenthesizedTypeNode(rest[0]) ? rest[0].type : rest[0]
}
