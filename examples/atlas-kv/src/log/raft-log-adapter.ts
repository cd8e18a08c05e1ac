// Rewrites the Raft node's log lines in the terms that Atlas KV operators search for.
import type { Logger } from 'helios-raft'
import { toAtlasDiskAdvice } from './disk-advice.js'

type Fields = Readonly<Record<string, unknown>>

/** Replaces references to the library's API with the corresponding Atlas KV flags and commands. */
export function toAtlasTerms(text: string): string {
  return toAtlasDiskAdvice(text)
    .replace(/\b(?:the|a) bootstrap lists?\b/gi, '--raft-peers')
    .replace('addMember and removeMember', 'atlasctl members add and remove')
    .replace(/\bhelios-raft members update (\S+)=/, 'atlasctl members update $1 ')
    .replace(/\bhelios-raft (?=recover|restore)/g, 'atlasctl ')
    .replaceAll(
      ' docs/how-to/back-up-and-restore.md#recover-',
      ' examples/atlas-kv/docs/back-up-and-restore.md#recover-',
    )
}

/**
 * Fields to print first, by message. Operators search for the message followed by these fields, so the node's name,
 * which is the same on every line, comes after them.
 */
const LEADING_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['Won election', ['votes', 'term']],
  ['Entering leader state', ['term']],
  ['Stepping down', ['reason']],
  ['Log replication successful', ['peer', 'matchIndex']],
])

/** Wraps a logger so that it rewrites the Raft node's log lines before forwarding them. */
export function raftLogAdapter(logger: Logger): Logger {
  const forward = (level: keyof Logger) => (all: object, text: string) => {
    const message = toAtlasTerms(text)
    const { reason } = all as Fields
    const fields: Fields = typeof reason === 'string' ? { ...all, reason: toAtlasTerms(reason) } : { ...all }
    if (message === 'Raft node initialized') return logger[level](initialized(fields), message)
    if (message === 'Became leader') logger[level](inOrder(fields, 'Entering leader state'), 'Entering leader state')
    logger[level](inOrder(fields, message), message)
  }
  return { debug: forward('debug'), info: forward('info'), warn: forward('warn'), error: forward('error') }
}

function inOrder(fields: Fields, message: string): Fields {
  const first = LEADING_FIELDS.get(message) ?? []
  return { ...Object.fromEntries(first.map((name) => [name, fields[name]])), ...fields }
}

function initialized({ node: nodeID, term, lastIndex: lastLogIndex, ...more }: Fields): Fields {
  return { nodeID, term, lastLogIndex, ...more }
}
