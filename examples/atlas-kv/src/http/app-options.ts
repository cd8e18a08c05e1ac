// The dependencies of the HTTP routes.
import type { RaftNode, ReadConsistency } from 'helios-raft'
import type { Access } from '../access/access.js'
import type { Administration } from '../admin/administration.js'
import type { AtlasOptions } from '../config/options.js'
import type { Address } from '../config/values.js'
import type { ClientDescriptors } from '../net/client-descriptors.js'
import type { ClientFaults } from '../net/client-faults.js'
import type { DiskSpace } from '../node/disk-space.js'
import type { Writer } from '../node/writer.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import type { Tracing } from '../tracing/otlp-tracing.js'
import type { Page } from './page-route.js'

/** The RaftNode methods that the routes use. */
type HttpNode = Pick<
  RaftNode<KvCommand, KvResult>,
  'openSession' | 'read' | 'status' | 'leader' | 'isLeader' | 'backup'
>

export interface HttpAppOptions {
  readonly node: HttpNode
  readonly writer: Pick<Writer, 'write' | 'admit' | 'room'>
  readonly machine: KvStateMachine
  readonly admin: Administration
  readonly access: Access
  readonly version: string
  /** Process-wide metrics in the Prometheus text format. */
  readonly metrics: { readonly contentType: string; metrics(): Promise<string> }
  /** Whether the port serves only /metrics. @defaultValue false */
  readonly hasOnlyMetrics?: boolean
  /** Free space on the log's disk. @defaultValue not reported */
  readonly diskRoom?: () => Promise<DiskSpace | null>
  /** File descriptor budget shared with the other ports. @defaultValue no limit */
  readonly descriptors?: ClientDescriptors | undefined
  /** Status page served to browsers at `/`. @defaultValue none */
  readonly page?: Page
  /** Propagates the trace context of client requests. @defaultValue none */
  readonly tracing?: Pick<Tracing, 'within'> | null
  readonly readConsistency: ReadConsistency
  /** `moved` applies to RESP only: over HTTP the write is forwarded. @defaultValue forward */
  readonly followerWrites?: AtlasOptions['followerWrites']
  /** Listen address. On loopback, only local host names are accepted, to prevent DNS rebinding. */
  readonly address: Address
  /** Maximum size of a log command, in bytes. */
  readonly commandBytes: number
  /** Backpressure hook, awaited before building a response with a value of the given size. */
  readonly makeRoom?: (bytes: number) => Promise<void>
  /** Aborted when the server closes, which must end open-ended responses. */
  readonly closing?: AbortSignal
  /** Keep-alive interval of GET /watch. @defaultValue 5000 */
  readonly heartbeatMs?: number
  /** Receives client faults. @defaultValue not reported */
  readonly faults?: ClientFaults
  /** Reports unexpected errors. Must not throw. */
  readonly report: (error: unknown) => void
}
