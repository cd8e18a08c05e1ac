// The server's `atlas_…` Prometheus metrics. They are read at scrape time from counters that the server already
// maintains.
import { Counter, Gauge, type Registry } from 'prom-client'
import type { Access } from '../access/access.js'
import type { ClientFaults } from '../net/client-faults.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import type { RespHost } from '../resp/session.js'
import type { CertificateExpiry } from '../net/certificate-expiry.js'

interface Sources {
  readonly resp: Pick<RespHost, 'counters' | 'sessions' | 'room'>
  readonly machine: KvStateMachine
  readonly access: Pick<Access, 'wrongPasswords'>
  readonly doors: { certificateEnds(): CertificateExpiry | null }
  readonly version: string
  readonly faults: Pick<ClientFaults, 'count'>
}

type Reading = readonly [name: string, help: string, read: (sources: Sources) => number]

const COUNTERS: readonly Reading[] = [
  ['atlas_commands_total', 'Commands of RESP clients', ({ resp }) => resp.counters.commandsProcessed],
  ['atlas_connections_total', 'Connections of RESP clients', ({ resp }) => resp.counters.connectionsReceived],
  [
    'atlas_connections_rejected_total',
    'Connections of RESP clients that were turned away',
    ({ resp }) => resp.counters.connectionsRejected,
  ],
  [
    'atlas_clients_evicted_total',
    'RESP clients closed because all of them together held too much memory',
    ({ resp }) => resp.counters.clientsEvicted,
  ],
  [
    'atlas_clients_stalled_total',
    'RESP clients closed because they did not read their replies',
    ({ resp }) => resp.counters.clientsStalled,
  ],
  [
    'atlas_protocol_errors_total',
    'RESP clients closed because they sent invalid RESP',
    ({ resp }) => resp.counters.protocolErrors,
  ],
  [
    'atlas_http_protocol_errors_total',
    'HTTP clients closed because they sent invalid HTTP',
    ({ faults }) => faults.count('badHttp', 'respToHttp', 'tlsToHttp'),
  ],
  [
    'atlas_tls_failures_total',
    'Clients that failed the TLS handshake, or connected without TLS to a TLS-only port',
    ({ faults }) => faults.count('badTls', 'plainToTls'),
  ],
  [
    'atlas_protected_mode_refusals_total',
    'RESP connections and HTTP requests that protected mode refused',
    ({ faults }) => faults.count('protectedMode'),
  ],
  ['atlas_wrong_passwords_total', 'Wrong passwords over RESP and HTTP', ({ access }) => access.wrongPasswords],
  ['atlas_expired_keys_total', 'Keys that have expired', ({ machine }) => machine.state.expiredKeys],
]

const GAUGES: readonly Reading[] = [
  ['atlas_connected_clients', 'RESP clients that are connected', ({ resp }) => [...resp.sessions()].length],
  [
    'atlas_client_memory_bytes',
    'Input and replies that wait for RESP clients',
    ({ resp }) => [...resp.sessions()].reduce((sum, { heldBytes }) => sum + heldBytes, 0),
  ],
  ['atlas_data_bytes', 'Approximate memory used by the data', ({ resp }) => resp.room.usedBytes],
  ['atlas_data_limit_bytes', 'Memory available for the data', ({ resp }) => resp.room.maxBytes],
]

export function addAtlasMetrics(register: Registry, sources: Sources): void {
  const registers = [register]
  for (const [name, help, read] of COUNTERS) {
    new Counter({
      name,
      help,
      registers,
      collect() {
        this.reset()
        this.inc(read(sources))
      },
    })
  }
  for (const [name, help, read] of GAUGES) {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read(sources))
      },
    })
  }
  addErrors(register, sources)
  addKeys(register, sources)
  addCertificates(register, sources)
  new Gauge({
    name: 'atlas_build_info',
    help: 'Always 1: the version of the program is in a label',
    labelNames: ['version'],
    registers,
  }).set({ version: sources.version }, 1)
}

/** Registers the certificate expiry gauge, which has no samples without TLS. */
function addCertificates(register: Registry, { doors }: Sources): void {
  new Gauge({
    name: 'atlas_certificate_expiry_timestamp_seconds',
    help: 'When the certificate of this node and the authority that it trusts expire, as Unix time',
    labelNames: ['file'],
    registers: [register],
    collect() {
      this.reset()
      const { cert = null, ca = null } = doors.certificateEnds() ?? {}
      if (cert !== null) this.set({ file: 'tls-cert' }, cert / 1_000)
      if (ca !== null) this.set({ file: 'tls-ca' }, ca / 1_000)
    },
  })
}

function addErrors(register: Registry, { resp }: Sources): void {
  new Counter({
    name: 'atlas_command_errors_total',
    help: 'Commands of RESP clients that failed with a transient error, by the first word of the error',
    labelNames: ['error'],
    registers: [register],
    collect() {
      this.reset()
      for (const [error, count] of Object.entries(resp.counters.errors)) this.inc({ error }, count)
    },
  })
}

/** Registers the key count gauges, for database 0 and every non-empty database. */
function addKeys(register: Registry, { machine }: Sources): void {
  const perDatabase = [
    ['atlas_keys', 'Keys of each database', 'size'],
    ['atlas_volatile_keys', 'Keys with an expiry in each database', 'volatileCount'],
  ] as const
  for (const [name, help, field] of perDatabase) {
    new Gauge({
      name,
      help,
      labelNames: ['db'],
      registers: [register],
      collect() {
        this.reset()
        for (const [db, database] of machine.state.databases.entries()) {
          if (db === 0 || database.size > 0) this.set({ db }, database[field])
        }
      },
    })
  }
}
