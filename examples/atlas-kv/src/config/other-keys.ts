// Configuration keys that don't map directly to one setting: keys whose values need translating, and keys that are
// accepted but ignored.
import { parseBoolean, quote } from './flags.js'
import { UsageError } from './usage-error.js'
import { parseCount } from './values.js'

interface Meaning {
  readonly setting: string
  readonly text: string
}

/** A bare number is an entry count; a number with a unit is a duration. */
const snapshotInterval = (text: string): Meaning => ({
  setting: parseCount(text) === null ? 'snapshot-interval' : 'snapshot-threshold',
  text,
})

/** A bare port number binds to loopback. */
const onThisMachine =
  (setting: string) =>
  (text: string): Meaning => ({ setting, text: /^\d+$/.test(text) ? `127.0.0.1:${text}` : text })

/** For each key, a function that translates its value into a setting name and a value in flag syntax. */
export const OTHER_KEYS: ReadonlyMap<string, (text: string, where: string) => Meaning> = new Map([
  ['api.http_port', onThisMachine('http')],
  ['observability.metrics_port', onThisMachine('metrics')],
  ['raft.snapshot_interval', snapshotInterval],
  ['atlas.raft.snapshot_interval', snapshotInterval],
])

/** Returns why the value is ignored, or null if it matches the server's behaviour anyway. */
type Idle = (text: string, where: string) => string | null

const IS_SYNCED = 'every write is on disk before it is answered, whatever this says'
const METRICS_STAY = 'there are always metrics, at /metrics of the HTTP port, for those who may read'

export const IDLE_KEYS: ReadonlyMap<string, Idle> = new Map<string, Idle>([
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
  ['observability.metrics_enabled', (text: string) => (parseBoolean(text) === true ? null : METRICS_STAY)],
])
