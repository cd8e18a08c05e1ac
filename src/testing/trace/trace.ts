// The sequence of records of a simulation. Records are always hashed, so that two runs can be compared by a single
// string. With a writer, the full lines of `trace-writer.ts` are written too, without affecting the hash. Uses neither
// the system clock nor crypto.
import type { Message } from '../../core/messages.js'
import type { TraceFields } from './format.js'
import { RunningHash } from './hash.js'
import type { TraceWriter } from './trace-writer.js'

const NOTHING: TraceFields = {}

export class Trace {
  records = 0
  /** Writes the full trace, with details that the hashed records omit; null if no trace was requested. */
  readonly writer: TraceWriter | null
  readonly #hash = new RunningHash()

  constructor(writer: TraceWriter | null = null) {
    this.writer = writer
  }

  record(atMs: number, node: string, kind: string, fields: TraceFields = NOTHING): void {
    this.records += 1
    const hash = this.#hash
    hash.number(atMs)
    hash.text(node)
    hash.text(kind)
    for (const name in fields) {
      const value = fields[name]
      if (typeof value === 'number') hash.number(value)
      else hash.text(String(value))
    }
    this.writer?.record(atMs, node, kind, fields)
  }

  /** The hash as 16 hexadecimal digits. The same records in the same order give the same hash. */
  get hash(): string {
    return this.#hash.hex
  }
}

/** Summarizes a message for a record: its plain fields, and the lengths of its arrays. */
export function messageFields(message: Message): TraceFields {
  const fields: Record<string, number | string | boolean | null> = {}
  for (const name in message) {
    const value = (message as unknown as Readonly<Record<string, unknown>>)[name]
    if (!Array.isArray(value)) fields[name] = value as number | string | boolean | null
  }
  if (message.type === 'appendEntries') {
    fields['entryCount'] = message.entries.length
    fields['lastEntryTerm'] = message.entries.at(-1)?.term ?? 0
  }
  if (message.type === 'proposeRequest') fields['commandCount'] = message.commands.length
  return fields
}
