// Writes the description of a command for COMMAND: ten fields, as in Redis 7.
import { categoriesOf, tipsOf } from './command-metadata.js'
import { type KeySpec, keySpecsOf } from './command-keys.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'

export type Described = Pick<CommandSpec, 'name' | 'arity' | 'flags' | 'keys' | 'subcommands'>

/** Writes an array of command descriptions, with null for each unknown command. */
export function writeSpecs(writer: ReplyWriter, specs: readonly (Described | undefined)[]): void {
  writer.array(specs.length)
  for (const spec of specs) {
    if (spec === undefined) writer.null()
    else writeSpec(writer, spec)
  }
}

function writeSpec(writer: ReplyWriter, spec: Described): void {
  const { name, arity, flags, keys, subcommands = [] } = spec
  writer.array(10)
  writer.string(name)
  writer.integer(arity)
  writeWords(writer, flags)
  for (const position of keys) writer.integer(position)
  writeWords(writer, categoriesOf(name, flags))
  const tips = tipsOf(name)
  writer.set(tips.length)
  for (const tip of tips) writer.string(tip)
  const keySpecs = keySpecsOf(spec)
  writer.set(keySpecs.length)
  for (const keySpec of keySpecs) writeKeySpec(writer, keySpec)
  writer.set(subcommands.length)
  for (const one of subcommands) writeSpec(writer, subcommandOf(name, one))
}

function writeKeySpec(writer: ReplyWriter, { note, flags, begin, last, step }: KeySpec): void {
  writer.map(note === null ? 3 : 4)
  if (note !== null) {
    writer.string('notes')
    writer.string(note)
  }
  writer.string('flags')
  writeWords(writer, flags)
  writeSearch(writer, 'begin_search', 'index', { index: begin })
  if (last === null) writeSearch(writer, 'find_keys', 'keynum', { keynumidx: 0, firstkey: 1, keystep: step })
  else writeSearch(writer, 'find_keys', 'range', { lastkey: last, keystep: step, limit: 0 })
}

function writeSearch(writer: ReplyWriter, name: string, type: string, spec: Readonly<Record<string, number>>): void {
  writer.string(name)
  writer.map(2)
  writer.string('type')
  writer.string(type)
  writer.string('spec')
  const fields = Object.entries(spec)
  writer.map(fields.length)
  for (const [field, value] of fields) {
    writer.string(field)
    writer.integer(value)
  }
}

export function writeWords(writer: ReplyWriter, words: readonly string[]): void {
  writer.set(words.length)
  for (const word of words) writer.simple(word)
}

/** Describes a subcommand under its full name, `command|subcommand`. */
export function subcommandOf(name: string, one: NonNullable<CommandSpec['subcommands']>[number]): Described {
  return { ...one, name: `${name}|${one.name}`, keys: [0, 0, 0] }
}
