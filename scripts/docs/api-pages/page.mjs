// Renders an export as Markdown: its declaration, its doc comment, and a table of its fields.
import ts from 'typescript'
import { commentOf, inOneLine } from './comments.mjs'
import { kindOf, resolved } from './exports.mjs'
import { declared, linkedType, nameOfParameter, withoutUndefined } from './types.mjs'

/** Renders the sections of one page. `linkTo(symbol)` and `linkToName(name)` return links relative to that page. */
export class Page {
  #checker
  #isOurs
  #linkTo
  #linkToName
  #isExported
  #isConstructible

  constructor({ checker, isOurs, linkTo, linkToName, isExported, isConstructible }) {
    this.#checker = checker
    this.#isOurs = isOurs
    this.#linkTo = linkTo
    this.#linkToName = linkToName
    this.#isExported = isExported
    this.#isConstructible = isConstructible
  }

  /** Renders the body of an export's section. */
  sectionOf(symbol, name) {
    const comment = commentOf(symbol, this.#checker)
    const kind = kindOf(symbol)
    const about = this.#prose(comment.text, name)
    if (kind === 'function') return this.callOf(symbol, name)
    const rest = this.#rest(comment, name)
    if (kind === 'value') return [code(declared(symbol.valueDeclaration)), about, ...rest]
    const alias = symbol.declarations.find(ts.isTypeAliasDeclaration)
    if (alias !== undefined && !ts.isTypeLiteralNode(alias.type)) return [about, code(declared(alias)), ...rest]
    return [about, ...this.constructorOf(symbol, name), ...rest, ...this.#membersOf(symbol, name)]
  }

  constructorOf(symbol, name) {
    const constructor = symbol.declarations.find(ts.isClassDeclaration)?.members.find(ts.isConstructorDeclaration)
    if (constructor === undefined || !this.#isConstructible(symbol)) return []
    const comment = commentOf(constructor.symbol, this.#checker)
    return [
      code(declared(constructor).replace(/^constructor/, `new ${name}`)),
      this.#prose(comment.text, name),
      this.#argumentsOf(constructor, comment, name),
      ...this.#rest(comment, name),
    ]
  }

  #membersOf(symbol, name) {
    const parts = []
    const { own, inherited } = this.#split(symbol)
    parts.push(this.fieldsOf(own.filter((member) => !isMethod(member))))
    const methods = own.filter(isMethod)
    const undocumented = methods.filter((method) => commentOf(method, this.#checker).text === '')
    if (undocumented.length > 0) {
      parts.push(code(undocumented.map((method) => callsOf(method).map(declared).join('\n')).join('\n')))
    }
    for (const method of methods.filter((each) => !undocumented.includes(each))) {
      parts.push(`#### ${name}.${method.name}()`, ...this.callOf(method, method.name))
    }
    for (const [parent, names] of inherited) {
      const link = `[\`${parent.name}\`](${this.#linkTo(parent)})`
      parts.push(`As in ${link}: ${names.map((each) => `\`${each}\``).join(', ')}.`)
    }
    return parts
  }

  /** Splits a type's public members into its own and the inherited ones, grouped by the parent that documents them. */
  #split(symbol) {
    const own = []
    const inherited = new Map()
    const parents = this.#parentsOf(symbol)
    for (const member of usableMembers(symbol, this.#checker).filter(this.#isOurs)) {
      const isUndocumented = ts.getJSDocCommentsAndTags(member.declarations[0]).length === 0
      const isOwn = member.declarations[0].parent.symbol === symbol
      const parent = parents.find((each) => explains(each, member, this.#checker))
      if (parent === undefined || (isOwn && !isUndocumented)) own.push(member)
      else inherited.set(parent, [...(inherited.get(parent) ?? []), member.name])
    }
    return { own, inherited }
  }

  /**
   * Returns the exported parent types that have methods. Options types are always shown in full, whatever they extend.
   */
  #parentsOf(symbol) {
    const clauses = symbol.declarations.flatMap(({ heritageClauses }) => heritageClauses ?? [])
    const named = clauses.flatMap(({ types }) =>
      types.map(({ expression }) => this.#checker.getSymbolAtLocation(expression)),
    )
    const parents = named.filter(Boolean).map((parent) => resolved(this.#checker, parent))
    return parents.filter((parent) => this.#isExported(parent) && usableMembers(parent, this.#checker).some(isMethod))
  }

  /** Renders a table of fields, or an empty string if there are none. */
  fieldsOf(fields) {
    if (fields.length === 0) return ''
    const rows = fields.map((field) => {
      const { text, defaultValue } = commentOf(field, this.#checker)
      const optional = field.flags & ts.SymbolFlags.Optional ? '?' : ''
      const end = text === '' || /[.:!?]$/.test(text) ? ' ' : '. '
      const about = `${text}${defaultValue && `${end}Default: ${defaultValue}.`}`.trim()
      return `| \`${field.name}${optional}\` | ${this.#typeOfField(field)} | ${inOneLine(this.#prose(about, field.name))} |`
    })
    return ['| field | type | |', '|---|---|---|', ...rows].join('\n')
  }

  /** Renders a single field as its own section. */
  fieldOf(field) {
    const { text } = commentOf(field, this.#checker)
    return [code(declared(field.declarations[0])), this.#prose(text, field.name)]
  }

  #typeOfField(field) {
    const declaration = field.valueDeclaration ?? field.declarations[0]
    return declaration.type === undefined ? '' : this.#typed(withoutUndefined(declaration.type))
  }

  #typed(node) {
    return linkedType(node, this.#checker, this.#linkTo)
  }

  /** Renders a function or a method. */
  callOf(symbol, name) {
    const comment = commentOf(symbol, this.#checker)
    const calls = callsOf(symbol)
    const returned = calls[0].type !== undefined && this.#hasLink(calls[0].type) ? this.#typed(calls[0].type) : ''
    const result = [returned, comment.returns && inOneLine(this.#prose(comment.returns, name))]
      .filter(Boolean)
      .join(': ')
    return [
      code(
        calls
          .map(declared)
          .join('\n')
          .replace(/^function /gm, ''),
      ),
      this.#prose(comment.text, name),
      [this.#argumentsOf(calls[0], comment, name), result && `- returns ${result}`].filter(Boolean).join('\n'),
      ...this.#rest(comment, name),
    ]
  }

  #hasLink(node) {
    return /\[(?!(?:NodeId|LogIndex|Term)\])\w+\]\(/.test(this.#typed(node))
  }

  /** Lists the keys of a small options type inline, so that the reader doesn't have to follow a link. */
  #keysOf(type) {
    if (!ts.isTypeReferenceNode(type) || !type.typeName.getText().endsWith('Options')) return ''
    const keys = this.#checker
      .getPropertiesOfType(this.#checker.getTypeFromTypeNode(type))
      .map(({ name }) => `\`${name}\``)
    return keys.length > 5 ? '' : keys.join(', ')
  }

  /** Lists the parameters that have a description, a linked type or option keys. The signature covers the rest. */
  #argumentsOf(call, comment, own) {
    const items = call.parameters.flatMap((parameter) => {
      const name = nameOfParameter(parameter)
      const type = parameter.type && withoutUndefined(parameter.type)
      const description = inOneLine(this.#prose(comment.params.get(name) ?? '', own)).replaceAll('\\|', '|')
      const linked = type !== undefined && this.#hasLink(type) ? this.#typed(type) : ''
      const about = description || (type === undefined ? '' : this.#keysOf(type))
      if (about === '' && linked === '') return []
      return [`- \`${name}\`${linked && ` ${linked}`}${about && `: ${about}`}`]
    })
    return items.join('\n')
  }

  #rest({ throws, example }, name) {
    const errors = throws.replace(/^RaftError /, '').replace(/(?<!`)\bRAFT_[A-Z_]+\b/g, '`$&`')
    return [errors && `[Errors](../errors.md): ${this.#prose(errors, name)}`, example && code(example, 'js')]
  }

  /** Renders comment text, linking the first mention of each name to its documentation. */
  #prose(text, own) {
    const seen = new Set([own])
    return text.replace(/(?<!\[)`(\w+)`/g, (quoted, name) => {
      const target = seen.has(name) ? undefined : this.#linkToName(name)
      seen.add(name)
      return target === undefined ? quoted : `[${quoted}](${target})`
    })
  }
}

export function isMethod(member) {
  return (member.flags & ts.SymbolFlags.Method) !== 0
}

/** Returns the named members of a type that users can access. */
export function usableMembers(symbol, checker) {
  return checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol)).filter((member) => {
    const [declaration] = member.declarations ?? []
    if (declaration === undefined || /^(__@|__#|#)/.test(member.name)) return false
    // Protected members are hidden unless they are optional, because subclasses are meant to implement the optional
    // ones.
    const hidden = ts.ModifierFlags.Private | (declaration.questionToken === undefined ? ts.ModifierFlags.Protected : 0)
    return (ts.getCombinedModifierFlags(declaration) & hidden) === 0
  })
}

function explains(parent, member, checker) {
  const same = checker.getPropertyOfType(checker.getDeclaredTypeOfSymbol(parent), member.name)
  return same !== undefined && !member.name.startsWith('__')
}

function callsOf(symbol) {
  return symbol.declarations.filter((each) => each.parameters !== undefined)
}

function code(text, language = 'ts') {
  return `\`\`\`${language}\n${text}\n\`\`\``
}
