// Parses the settings of a configuration file. There are two layouts, which a file may mix: an `atlas` section, or
// `cluster`, `raft`, `storage` and `api` sections. Key names come from the settings table. Does no disk I/O.
import { nearest } from '../log/nearest.js'
import { type ConfigEntry, type ConfigNode, configTreeOf, type Position } from './config-tree.js'
import { mayBeSecret, quote } from './flags.js'
import { IGNORED_KEYS, TRANSLATED_KEYS } from './special-keys.js'
import { keysOf, type Setting } from './setting.js'
import { SETTINGS } from './settings.js'
import { UsageError } from './usage-error.js'
import { NOT_UTF8, textIn } from './credential-text.js'
import type { Peer } from './values.js'
import { addressOf, formatAddress, nodeIdOf, parseCount, parseWrittenDuration, splitMember } from './values.js'

interface FileValue {
  readonly text: string
  /** Key and position for error messages, such as `atlas.listen (configs/node1.yaml:3:11)`. */
  readonly where: string
}

/** The list of all cluster nodes, from a file that they share. */
export interface NodeTable {
  readonly nodes: readonly Peer[]
  readonly where: string
}

export interface ConfigFile {
  readonly path: string
  /** Values by setting name. An empty string means that the key is present but has no value. */
  readonly values: ReadonlyMap<string, FileValue>
  readonly table: NodeTable | null
  readonly warnings: readonly string[]
  readonly problems: readonly string[]
}

const CLUSTER_NODES = 'cluster.nodes'

/** Maps each configuration key to its setting. */
const KEYS: ReadonlyMap<string, Setting> = new Map(
  SETTINGS.flatMap((setting) => keysOf(setting).map((key) => [key, setting] as const)),
)
const ALL_KEYS: readonly string[] = [...KEYS.keys(), ...TRANSLATED_KEYS.keys(), ...IGNORED_KEYS.keys(), CLUSTER_NODES]
const SECTIONS: ReadonlySet<string> = new Set(
  ALL_KEYS.flatMap((key) => key.split('.').map((_, at, parts) => parts.slice(0, at).join('.'))),
)

/** What an editor saves in place of a character that it read in the wrong encoding. */
const REPLACEMENT_CHARACTER = '\uFFFD'

/** Unicode spaces that YAML does not treat as whitespace. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff]/

/** Settings that several keys may set to different values, with their parsers. The lowest value wins. */
const LOWEST_VALUE_WINS: ReadonlyMap<string, (text: string) => number> = new Map([
  ['snapshot-threshold', (text: string) => parseCount(text) ?? Number.NaN],
  ['snapshot-interval', (text: string) => parseWrittenDuration(text) ?? Number.NaN],
])

/**
 * Parses a configuration file. Never throws: errors are returned in `problems`, each with its line and column.
 * @param isPublic - whether the file is world-readable
 */
export function parseConfigFile(bytes: Uint8Array, path: string, isPublic: boolean = false): ConfigFile {
  const file = new Reader(path).read(bytes)
  const secrets = SETTINGS.flatMap(({ name, isSecret }) => (isSecret ? (file.values.get(name)?.where ?? []) : []))
  if (!isPublic || secrets.length === 0) return file
  const warning = `everybody on this machine can read ${secrets.join(', ')}: chmod 600 ${path}`
  return { ...file, warnings: [...file.warnings, warning] }
}

class Reader {
  readonly #path: string
  readonly #values = new Map<string, FileValue>()
  readonly #warnings: string[] = []
  readonly #problems: string[] = []
  /** Keys that have no effect, grouped by reason. */
  readonly #ignoredKeys = new Map<string, string[]>()
  #table: NodeTable | null = null
  #lines: readonly string[] = []

  constructor(path: string) {
    this.#path = path
  }

  read(bytes: Uint8Array): ConfigFile {
    try {
      const text = textIn(bytes)
      if (text === null) throw new UsageError(`${this.#path} ${NOT_UTF8}`)
      this.#readText(text.replace(/\r\n?/g, '\n'))
    } catch (error) {
      this.#recordError(error)
    }
    for (const [reason, keys] of this.#ignoredKeys) this.#warnings.push(`${keys.join(', ')}: ${reason}`)
    return {
      path: this.#path,
      values: this.#values,
      table: this.#table,
      warnings: this.#warnings,
      problems: this.#problems,
    }
  }

  #readText(text: string): void {
    // A truncated or empty file must not start a server with the defaults.
    if (text.trim() === '') throw new UsageError(`${this.#path} is empty: write settings into it, or drop --config`)
    this.#lines = text.split('\n')
    const { root, problems } = configTreeOf(text)
    for (const problem of problems) this.#addProblem(problem.at, problem.text)
    if (problems.length > 0) return
    if (root.kind === 'nothing') this.#warnings.push(`${this.#path} sets nothing: it contains only comments`)
    else if (root.kind === 'map') this.#section('', root.entries)
    else this.#addProblem(root.at, 'settings are needed, such as "atlas:" with "  data_dir: ./data" below it')
  }

  #addProblem({ line, column }: Position, text: string): void {
    const written = this.#lines[line - 1] ?? ''
    const space = UNICODE_SPACE.exec(written)
    const cause = written.startsWith('```') ? 'this line is Markdown: remove it' : text
    if (space === null) {
      this.#problems.push(`${this.#path}:${line}:${column}: ${cause}`)
    } else {
      this.#problems.push(
        `${this.#path}:${line}:${space.index + 1}: this looks like a space but is another character, ${codeOf(space[0])}, often copied from a web page: retype it`,
      )
    }
  }

  #where(key: string, at: Position): string {
    return `${key} (${this.#path}:${at.line}:${at.column})`
  }

  #section(section: string, entries: readonly ConfigEntry[]): void {
    for (const entry of entries) {
      // Accept dashes too, as in flag names.
      const name = entry.key.replaceAll('-', '_')
      const key = joined(section, name)
      if (SECTIONS.has(key)) this.#subsection(key, entry)
      else if (ALL_KEYS.includes(key)) this.#readKey(key, entry)
      else this.#addProblem(entry.at, unknownKey(section, entry.key, key))
    }
  }

  #subsection(key: string, { at, value }: ConfigEntry): void {
    if (value.kind === 'map') {
      this.#section(key, value.entries)
    } else if (value.kind !== 'nothing') {
      this.#addProblem(at, `${key} is a section: indent its settings below it, such as ${exampleIn(key)}`)
    }
  }

  #readKey(key: string, { value }: ConfigEntry): void {
    const where = this.#where(key, value.at)
    if (key === CLUSTER_NODES) {
      this.#table = { nodes: this.#members(value, where), where }
      return
    }
    const setting = KEYS.get(key)
    const text = setting?.name === 'raft-peers' ? this.#peers(value, where) : this.#text(setting, value, where)
    if (text === null) return
    try {
      const idle = IGNORED_KEYS.get(key)
      const other = TRANSLATED_KEYS.get(key)?.(text, where)
      if (idle !== undefined) this.#ignore(idle(text, where), where)
      else this.#set(other?.setting ?? setting?.name ?? key, { text: other?.text ?? text, where })
    } catch (error) {
      this.#recordError(error)
    }
  }

  #recordError(error: unknown): void {
    if (!(error instanceof UsageError)) throw error
    this.#problems.push(error.message)
  }

  #ignore(reason: string | null, where: string): void {
    if (reason === null) return
    this.#ignoredKeys.getOrInsert(reason, []).push(where)
  }

  #set(name: string, value: FileValue): void {
    const known = this.#values.get(name)
    const amountOf = LOWEST_VALUE_WINS.get(name) ?? (() => Number.NaN)
    if (known === undefined || known.text === '') {
      this.#values.set(name, value)
    } else if (amountOf(value.text) < amountOf(known.text)) {
      this.#values.set(name, value)
    } else if (known.text !== value.text && value.text !== '' && !(amountOf(value.text) >= amountOf(known.text))) {
      this.#problems.push(`${known.where} and ${value.where} mean the same, but differ: drop one of the two`)
    }
  }

  /** Returns the node's value as a string, or null after recording a problem. */
  #text(setting: Setting | undefined, node: ConfigNode, where: string): string | null {
    if (node.kind === 'list' && setting?.isList === true) {
      const items = node.items.map((item) => this.#text(undefined, item, where))
      return items.includes(null) ? null : items.join(',')
    }
    if (node.kind === 'nothing' && setting?.isList === true) return ''
    if (node.kind === 'text') return this.#checked(node.text, setting, where)
    const what = node.kind === 'nothing' ? 'has no value: write one, or remove the line' : 'must be a single value'
    this.#problems.push(`${where} ${what}`)
    return null
  }

  /** Returns the text, trimmed unless it is a secret, or null after recording a problem if it looks mangled. */
  #checked(text: string, setting: Setting | undefined, where: string): string | null {
    const problem = problemIn(text, setting)
    if (problem === null) return setting?.isSecret === true ? text : text.trim()
    this.#problems.push(`${where} ${problem}`)
    return null
  }

  /** Returns the peer list in the --raft-peers format. */
  #peers(node: ConfigNode, where: string): string | null {
    if (node.kind === 'nothing') return ''
    if (node.kind === 'text') return this.#checked(node.text, undefined, where)
    return this.#members(node, where)
      .map(({ id, address }) => `${id}:${address}`)
      .join(',')
  }

  #members(node: ConfigNode, where: string): readonly Peer[] {
    if (node.kind !== 'list') {
      this.#problems.push(`${where} must be a list of lines like - { id: "node-2", address: "127.0.0.1:7001" }`)
      return []
    }
    return node.items.flatMap((item, at) => {
      const member = this.#member(item, `item ${at + 1} of ${where.replace(/ \(.*/, '')}`)
      return member === null ? [] : [member]
    })
  }

  #member(node: ConfigNode, name: string): Peer | null {
    const written = node.kind === 'text' ? splitMember(node.text.trim()) : null
    const found = new Map<string, string>(Object.entries(written ?? {}))
    for (const { key, at, value } of node.kind === 'map' ? node.entries : []) {
      if (key !== 'id' && key !== 'address') {
        this.#addProblem(at, `${name} has ${quote(key)}, but only id and address are allowed`)
      } else {
        found.set(key, this.#text(undefined, value, this.#where(`the ${key} of ${name}`, value.at)) ?? '')
      }
    }
    const id = found.get('id')
    const address = found.get('address')
    const where = this.#where(name, node.at)
    try {
      if (id === undefined || address === undefined) {
        throw new UsageError(`${where} needs both: { id: "node-2", address: "127.0.0.1:7001" }`)
      }
      if (id === '' || address === '') return null
      return {
        id: nodeIdOf(id, `the id of ${where}`),
        address: formatAddress(addressOf(address, `the address of ${where}`)),
      }
    } catch (error) {
      this.#recordError(error)
      return null
    }
  }
}

/** Describes why the text looks empty or mangled, or returns null if it looks fine. */
function problemIn(text: string, setting: Setting | undefined): string | null {
  const shown = setting !== undefined && mayBeSecret(setting) ? '' : `, ${quote(text)}`
  if (text.trim() === '') return 'is empty: write a value, or remove the line'
  if (text.includes(REPLACEMENT_CHARACTER)) {
    return `contains a character that was lost in a change of encoding${shown}: retype it`
  }
  if (/^[\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb]/.test(text)) {
    return `begins with a typographic quote${shown}: use " or '`
  }
  if (/[\u0000-\u001f\u007f]/.test(text.replace(/\n$/, ''))) {
    return `contains a line break, tab or other control character${shown}: in double quotes \\n and \\t are escapes, in single quotes they are literal`
  }
  return null
}

function unknownKey(section: string, written: string, key: string): string {
  const siblings = [...ALL_KEYS, ...SECTIONS].filter((known) => known !== '' && parentOf(known) === section).map(nameOf)
  const name = nameOf(key)
  const near = nearest(name, siblings)
  const elsewhere = ALL_KEYS.find((known) => nameOf(known) === name)
  const meant = elsewhere ?? (near === null ? null : joined(section, near))
  const hint = meant === null ? `valid keys here are ${[...new Set(siblings)].join(', ')}` : `did you mean ${meant}?`
  return `there is no setting ${quote(joined(section, written))}: ${hint}`
}

function codeOf(character: string): string {
  return `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`
}

function joined(section: string, name: string): string {
  return section === '' ? name : `${section}.${name}`
}

function parentOf(key: string): string {
  return key.slice(0, Math.max(0, key.lastIndexOf('.')))
}

function nameOf(key: string): string {
  return key.slice(key.lastIndexOf('.') + 1)
}

function exampleIn(section: string): string {
  return nameOf(ALL_KEYS.find((key) => parentOf(key) === section) ?? 'those of the docs')
}
