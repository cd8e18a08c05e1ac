// Configuration keys that don't map directly to one setting: keys whose values need translating, and keys that are
// accepted but ignored.
import { parseBoolean, quote } from './flags.js'
import { UsageError } from './usage-error.js'
import { parseCount } from './values.js'

interface Translation {
  readonly setting: string
  readonly text: string
}

/** A bare number is an entry count; a number with a unit is a duration. */
const snapshotInterval = (text: string): Translation => ({
  setting: parseCount(text) === null ? 'snapshot-interval' : 'snapshot-threshold',
  text,
})

/** A bare port number binds to loopback. */
const onLoopback =
  (setting: string) =>
  (text: string): Translation => ({ setting, text: /^\d+$/.test(text) ? `127.0.0.1:${text}` : text })

/** For each key, a function that translates its value into a setting name and a value in flag syntax. */
export const TRANSLATED_KEYS: ReadonlyMap<string, (text: string, where: string) => Translation> = new Map([
  ['api.http_port', onLoopback('http')],
  ['observability.metrics_port', onLoopback('metrics')],
  ['raft.snapshot_interval', snapshotInterval],
  ['atlas.raft.snapshot_interval', snapshotInterval],
])

/** Returns why the value is ignored, or null if it matches the server's behaviour anyway. */
type IgnoreReason = (text: string, where: string) => string | null

const IS_SYNCED = 'every write is on disk before it is acknowledged, regardless of this setting'
const METRICS_ALWAYS_ON = 'metrics are always served at /metrics on the HTTP port, to clients with the read right'

export const IGNORED_KEYS: ReadonlyMap<string, IgnoreReason> = new Map<string, IgnoreReason>([
  ['api.grpc_port', () => 'there is no gRPC: clients use RESP or HTTP'],
  [
    'atlas.aof_fsync',
    (text: string, where: string) => {
      if (/^(every|always)$/i.test(text)) return null
      if (/^(everysec|no)$/i.test(text)) return IS_SYNCED
      throw new UsageError(`${where} is ${quote(text)}, but it must be one of every, everysec, no`)
    },
  ],
  ['storage.sync_writes', (text: string) => (parseBoolean(text) === true ? null : IS_SYNCED)],
  ['observability.metrics_enabled', (text: string) => (parseBoolean(text) === true ? null : METRICS_ALWAYS_ON)],
])
