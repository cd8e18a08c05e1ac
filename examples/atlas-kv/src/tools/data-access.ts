// `atlasctl get`, `put` and `del`: one key, over HTTP.
import type { DataCommand } from '../config/data-options.js'
import { AdminClient } from './admin-client.js'
import { askFor } from './node-response.js'

/** Runs the command. Returns the output, and whether the key existed. Rejects with StartError. */
export async function accessData(command: DataCommand): Promise<{ text: Buffer; isThere: boolean }> {
  const client = await AdminClient.open(command)
  const path = `/kv/${encodeURIComponent(command.key)}`
  switch (command.command) {
    case 'get': {
      const { value, encoding } = await askFor(client, { method: 'GET', path, field: 'value' })
      return { text: Buffer.from(String(value), encoding === 'base64' ? 'base64' : 'utf8'), isThere: true }
    }
    case 'put': {
      const { value, ttl } = command
      const body = ttl === null ? { value } : { value, ttl }
      const { index } = await askFor(client, { method: 'PUT', path, field: 'index' }, { body })
      return { text: Buffer.from(`written at index ${String(index)}`), isThere: true }
    }
    case 'del': {
      const { deleted } = await askFor(client, { method: 'DELETE', path, field: 'deleted' })
      return { text: Buffer.from(deleted === true ? 'deleted' : 'there was no such key'), isThere: deleted === true }
    }
  }
}
