// Copies a message between simulated processes when it isn't serialized.
import type { Message } from '../../core/messages.js'

/** Returns a copy that shares nothing mutable with the original. */
export function copyMessage(message: Message): Message {
  if (message.type === 'appendEntries') {
    return { ...message, entries: message.entries.map((entry) => ({ ...entry, data: entry.data.slice() })) }
  }
  if (message.type === 'proposeRequest') return { ...message, commands: message.commands.map((data) => data.slice()) }
  if (message.type === 'channelBatch') return { ...message, items: message.items.map((data) => data.slice()) }
  return { ...message }
}
