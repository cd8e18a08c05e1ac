// Parses YAML or JSON into a tree of strings with their positions. Every scalar is a string: each setting parses its own numbers and
// durations, so quotes make no difference. Anchors and merge keys are resolved.
import type { Node, Pair, YAMLError } from 'yaml'
import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml'

/** A position in the file; 1-based, as in editors. */
export interface Position {
  readonly line: number
  readonly column: number
}

export interface ConfigEntry {
  readonly key: string
  readonly at: Position
  readonly value: ConfigNode
}

export type ConfigNode = { readonly at: Position } & (
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'list'; readonly items: readonly ConfigNode[] }
  | { readonly kind: 'map'; readonly entries: readonly ConfigEntry[] }
)

interface ConfigTree {
  readonly root: ConfigNode
  readonly problems: readonly ConfigProblem[]
}

interface ConfigProblem {
  readonly at: Position
  readonly text: string
}

const START: Position = { line: 1, column: 1 }

export function configTreeOf(text: string): ConfigTree {
  const lineCounter = new LineCounter()
  const documents = parseAllDocuments(text, { schema: 'failsafe', lineCounter, prettyErrors: false, uniqueKeys: false })
  const positionOf = (offset: number): Position => {
    const { line, col } = lineCounter.linePos(offset)
    return { line: Math.max(1, line), column: Math.max(1, col) }
  }
  const [first, ...others] = (Array.isArray(documents) ? documents : []).filter(({ contents }) => !isNothing(contents))
  if (first === undefined) return { root: { kind: 'nothing', at: START }, problems: [] }
  const problems = first.errors.map((error) => ({ at: positionOf(error.pos[0]), text: textOfError(error) }))
  if (problems.length > 0) return { root: { kind: 'nothing', at: START }, problems: problems.slice(0, 1) }
  const [second] = others
  if (second !== undefined) {
    const at = positionOf(second.contents?.range?.[0] ?? 0)
    return {
      root: { kind: 'nothing', at },
      problems: [{ at, text: 'a second document begins here, after ---: keep only one per file' }],
    }
  }
  return new Converter(positionOf).convert(first.contents)
}

function isNothing(node: unknown): boolean {
  return node === null || (isScalar(node) && node.type === 'PLAIN' && /^(~|null)?$/i.test(String(node.value)))
}

class Converter {
  readonly #positionOf: (offset: number) => Position
  readonly #problems: ConfigProblem[] = []
  /**
   * Anchors seen so far, each converted once and shared by its aliases. Added after conversion, so a node cannot refer
   * to itself.
   */
  readonly #anchors = new Map<string, ConfigNode>()

  constructor(positionOf: (offset: number) => Position) {
    this.#positionOf = positionOf
  }

  convert(contents: unknown): ConfigTree {
    const root = this.#node(contents, START)
    return { root, problems: this.#problems }
  }

  /** @param near - the position to use for a node that has none of its own */
  #node(node: unknown, near: Position): ConfigNode {
    if (!isNode(node)) return { kind: 'nothing', at: near }
    const at = node.range ? this.#positionOf(node.range[0]) : near
    if (isAlias(node)) return this.#anchored(node.source, at)
    const converted = this.#withoutAnchor(node, at)
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, converted)
    return converted
  }

  #anchored(name: string, at: Position): ConfigNode {
    const target = this.#anchors.get(name)
    if (target !== undefined) return target
    this.#problems.push({ at, text: `there is no &${name} above this *${name}` })
    return { kind: 'nothing', at }
  }

  #withoutAnchor(node: Node, at: Position): ConfigNode {
    if (isMap(node)) return { kind: 'map', at, entries: this.#entries(node.items, at) }
    if (isSeq(node)) return { kind: 'list', at, items: node.items.map((item) => this.#node(item, at)) }
    if (isNothing(node)) return { kind: 'nothing', at }
    return { kind: 'text', at, text: isScalar(node) ? String(node.value) : '' }
  }

  #entries(pairs: readonly Pair[], near: Position): readonly ConfigEntry[] {
    const entries = new Map<string, ConfigEntry>()
    const merged = new Set<ConfigNode>()
    for (const pair of pairs) {
      const key = this.#node(pair.key, near)
      const value = this.#node(pair.value, key.at)
      const name = key.kind === 'text' ? key.text : ''
      const known = entries.get(name)
      if (name === '<<') {
        for (const item of value.kind === 'list' ? value.items : [value]) merged.add(item)
      } else if (name === '') {
        this.#problems.push({ at: key.at, text: 'a name is needed before the colon' })
      } else if (known !== undefined) {
        this.#problems.push({ at: key.at, text: `${name} appears twice, first on line ${known.at.line}: keep one` })
      } else {
        entries.set(name, { key: name, at: key.at, value })
      }
    }
    // Keys written next to `<<` override merged keys, and among merged keys the first wins.
    for (const node of merged) {
      if (node.kind !== 'map') continue
      for (const entry of node.entries) if (!entries.has(entry.key)) entries.set(entry.key, entry)
    }
    return [...entries.values()]
  }
}

/** Rewords a YAML parser error for users who rarely write YAML. */
function textOfError({ code, message }: YAMLError): string {
  switch (code) {
    case 'TAB_AS_INDENT':
      return 'a tab indents this line, but YAML takes spaces only: replace it by two spaces'
    case 'BAD_DQ_ESCAPE':
      return 'a \\ in double quotes starts an escape sequence: use single quotes for a path with \\'
    case 'BAD_SCALAR_START':
      return "a value can't begin with this character: put it in quotes"
    case 'BLOCK_AS_IMPLICIT_KEY':
    case 'MULTILINE_IMPLICIT_KEY':
      return 'two names in one line, or a line that is indented too far: indent sibling keys equally, and put values with ": " in quotes'
    case 'BAD_INDENT':
      return 'this line is not aligned with the line above or with its parent: align it, or close the bracket before it'
    case 'UNEXPECTED_TOKEN':
      return 'unexpected text after a value: put the whole value in quotes'
    case 'RESOURCE_EXHAUSTION':
      return 'is nested too deeply'
    default:
      return `is not valid YAML: ${message}`
  }
}
