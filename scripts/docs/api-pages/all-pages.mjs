// Builds all pages of the API reference: an index, a page for RaftNode, and one page per package entry point.
import ts from 'typescript'
import { commentOf } from './comments.mjs'
import { kindOf, readEntries, resolved } from './exports.mjs'
import { isMethod, Page, usableMembers } from './page.mjs'
import { ABOUT, EXAMPLES, moreAbout } from './subjects.mjs'

const NODE = 'RaftNode'
const NODE_FILE = 'raft-node.md'
const ROOT_FILE = 'helios-raft.md'
const GROUPS = { function: 'Functions', class: 'Classes', value: 'Values', type: 'Types' }
const NOTE = '<!-- Written by `npm run api` from the types and their comments: change those. -->'

/** Returns a `Map` from file name to page text. */
export function pagesOf(root) {
  return new ApiReference(readEntries(root)).pages()
}

class ApiReference {
  #types
  #checker
  /** Where each symbol is documented: `{ file, name, heading }`. */
  #locations = new Map()
  /** For each page, the symbols that it references but that aren't exported. */
  #unexported = new Map()

  constructor(types) {
    this.#types = types
    this.#checker = types.checker
    for (const { name: entry, names } of types.entries) {
      // Functions come first, so that a type with the same heading gets the suffix.
      for (const { name, symbol } of Object.keys(GROUPS).flatMap((kind) => ofKind(names, kind))) {
        if (!this.#locations.has(symbol)) this.#assignHeading(symbol, name, name === NODE ? NODE_FILE : `${entry}.md`)
      }
    }
  }

  pages() {
    const pages = new Map([
      ['README.md', this.#index()],
      [NODE_FILE, this.#node()],
    ])
    for (const entry of this.#types.entries) pages.set(`${entry.name}.md`, this.#entry(entry))
    return pages
  }

  #assignHeading(symbol, name, file) {
    const plain = kindOf(symbol) === 'function' ? `${name}()` : name
    const headings = [...this.#locations.values()].filter((home) => home.file === file).map(({ heading }) => heading)
    const isTaken = headings.some((heading) => anchorOf(heading) === anchorOf(plain))
    this.#locations.set(symbol, { file, name, heading: isTaken ? `${name} (${kindOf(symbol)})` : plain })
  }

  /**
   * Returns the link to a symbol. Undefined for external symbols, and for type parameters, which are documented inline.
   */
  #linkFrom(file, symbol) {
    if (symbol.declarations === undefined || !this.#types.isOurs(symbol)) return undefined
    if (symbol.flags & ts.SymbolFlags.TypeParameter) return undefined
    if (!this.#locations.has(symbol)) {
      const place = file === NODE_FILE ? ROOT_FILE : file
      this.#assignHeading(symbol, symbol.name, place)
      const unnamed = this.#unexported.get(place) ?? new Set()
      this.#unexported.set(place, unnamed.add(symbol))
    }
    const home = this.#locations.get(symbol)
    if (home.name === NODE) return NODE_FILE
    return `${home.file === file ? '' : home.file}#${anchorOf(home.heading)}`
  }

  #writer(file, methods = []) {
    const names = new Map()
    for (const [symbol, home] of this.#locations) {
      // Link to other pages only for capitalized names, because a lowercase word may not refer to the export.
      const isClear = home.file === ROOT_FILE || /^[A-Z]/.test(home.name)
      if (home.file === file || (isClear && !names.has(home.name))) names.set(home.name, this.#linkFrom(file, symbol))
    }
    for (const { name } of methods) names.set(name, `#${anchorOf(name)}`)
    const exported = this.#types.entries.flatMap((entry) => entry.names)
    return new Page({
      ...this.#types,
      linkTo: (symbol) => this.#linkFrom(file, symbol),
      linkToName: (name) => names.get(name),
      isExported: (symbol) => exported.some((each) => each.symbol === symbol),
      isConstructible: (symbol) => exported.some((each) => each.symbol === symbol && each.kind === 'class'),
    })
  }

  #linksFrom(file, names) {
    return names.map(({ name, symbol }) => `[\`${name}\`](${this.#linkFrom(file, symbol)})`).join(', ')
  }

  #index() {
    const file = 'README.md'
    const rows = this.#types.entries.map(({ name, specifier, names }) => {
      const tools = names.filter(({ kind }) => kind !== 'type')
      const [purpose] = ABOUT[name].split(/(?<=\.) /)
      return `| [\`${specifier}\`](${name}.md) | ${purpose} | ${this.#linksFrom(file, tools)} |`
    })
    return textOf([
      '# API reference',
      NOTE,
      `Everything that programs can import, by the place that they import it from. Most begin with [\`RaftNode\`](${NODE_FILE}), or with [\`openCluster\`](cluster.md#opencluster).`,
      ['| import from | for | functions, classes and values |', '|---|---|---|', ...rows].join('\n'),
    ])
  }

  #node() {
    const [symbol] = [...this.#locations].find(([, home]) => home.name === NODE)
    const groups = this.#groupsOf(symbol)
    const methods = groups.flatMap(({ members }) => members.filter(isMethod))
    const page = this.#writer(NODE_FILE, methods)
    const index = groups.map(({ title, members }) => {
      return `| ${title} | ${members.map(({ name }) => `[\`${name}\`](#${anchorOf(name)})`).join(', ')} |`
    })
    const sectionOf = (member) => {
      if (!isMethod(member)) return [`### ${member.name}`, ...page.fieldOf(member)]
      return [`### ${member.name}()`, ...page.callOf(member, member.name), moreAbout(member.name)]
    }
    return textOf([
      `# ${NODE}`,
      NOTE,
      commentOf(symbol, this.#checker).text,
      moreAbout(NODE),
      ['| | |', '|---|---|', ...index].join('\n'),
      ...page.constructorOf(symbol, NODE),
      EXAMPLES,
      ...groups.flatMap(({ title, intro, members }) => [`## ${title}`, intro, ...members.flatMap(sectionOf)]),
    ])
  }

  /** Returns the unexported interfaces that the class implements. Each becomes a section of its page. */
  #groupsOf(symbol) {
    const named = symbol.declarations[0].heritageClauses.flatMap(({ types }) => types)
    const parts = named.map(({ expression }) => resolved(this.#checker, this.#checker.getSymbolAtLocation(expression)))
    const manual = parts.filter((part) => this.#types.isOurs(part) && kindOf(part) === 'type')
    return manual.map((part) => {
      const [title, ...intro] = commentOf(part, this.#checker).text.split('\n\n')
      return { title, intro: intro.join('\n\n'), members: usableMembers(part, this.#checker) }
    })
  }

  #entry({ name: entry, specifier, names }) {
    const file = `${entry}.md`
    const page = this.#writer(file)
    const sectionOf = (symbol) => {
      const { name, heading } = this.#locations.get(symbol)
      return [`### ${heading}`, ...page.sectionOf(symbol, name), moreAbout(name)]
    }
    const groups = Object.entries(GROUPS).map(([kind, title]) => ({ title, some: ofKind(names, kind) }))
    const sections = groups.flatMap(({ title, some }) => {
      const own = some.filter(({ symbol }) => this.#locations.get(symbol).file === file)
      return own.length === 0 ? [] : [`## ${title}`, ...own.flatMap(({ symbol }) => sectionOf(symbol))]
    })
    const others = []
    // Rendering a section may add more symbols to the set, and this loop visits those too.
    for (const symbol of this.#unexported.get(file) ?? []) others.push(...sectionOf(symbol))
    if (others.length > 0) others.unshift('## Types that have no export', 'The types above mention them.')
    const index = groups
      .filter(({ some }) => some.length > 0)
      .map(({ title, some }) => `| ${title} | ${this.#linksFrom(file, some)} |`)
    return textOf([
      `# ${specifier}`,
      NOTE,
      ABOUT[entry],
      ['| | |', '|---|---|', ...index].join('\n'),
      sections.some((part) => part?.startsWith('```js')) &&
        `Put [this import](${NODE_FILE}#the-examples) before an example, and it runs as it stands.`,
      ...sections,
      ...others,
    ])
  }
}

function ofKind(names, kind) {
  return names.filter((each) => each.kind === kind)
}

/** Returns a heading's anchor, as GitHub and the documentation tests compute it. */
function anchorOf(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-')
}

function textOf(parts) {
  return `${parts.filter(Boolean).join('\n\n')}\n`
}
