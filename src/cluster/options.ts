// What `openCluster` can be given.
import type { RaftStorage } from '../interfaces/snapshot-store.js'
import type { StateMachine } from '../interfaces/state-machine.js'
import type { Transport } from '../interfaces/transport.js'
import type { RaftNodeOptions } from '../node/raft-node.js'
import type { TcpCredentials, TcpTlsOptions } from '../transports/tcp/index.js'

/** Options of `openCluster`. */
export interface ClusterOptions {
  /**
   * The name of this process, unique in the cluster: 1 to 64 of `A-Z a-z 0-9 . _ -`. @defaultValue the only member, or the entry of
   * `members` that the host's name begins with, as in a StatefulSet; without a disk the host's name with eight random digits
   */
  id?: string | undefined
  /**
   * The processes that found the cluster, by id, with the address of each: the same on all of them. A cluster that exists keeps its
   * own list; only the addresses still count. @defaultValue this process alone, and others join it later
   */
  members?: Readonly<Record<string, string>> | undefined
  /**
   * The address of any member of a running cluster, or several: a process that `members` doesn't have asks there to be added. A name is
   * asked at all its addresses.
   */
  join?: string | readonly string[] | undefined
  /**
   * Where this process keeps its part of the data, in a folder of its id. One that joins may do without: it keeps the data in memory, and
   * never votes.
   */
  directory?: string | undefined
  /** In place of `directory`, such as `memoryStorage()` in a test. */
  storage?: RaftStorage | undefined
  /** In place of TCP, such as `new MemoryNetwork().transport(id)` in a test. */
  transport?: Transport | undefined
  /**
   * `host:port` to listen on. With the name of a host it listens on all interfaces, and the others reach it by the name. @defaultValue
   * the own address in `members`; else a free port: with `join` on the address from which this machine reaches that member, and on
   * 127.0.0.1 without `join` or without `tls`, `secret` and `insecure`
   */
  listen?: string | undefined
  /** Certificates for both ends of each connection. @defaultValue none */
  tls?: TcpTlsOptions | undefined
  /** What all processes know, and nobody else: at least 16 characters. Beyond loopback `tls` or this is needed. @defaultValue none */
  secret?: TcpCredentials['secret']
  /** Takes connections of whoever reaches the port. Only for networks without strangers. @defaultValue false */
  insecure?: boolean | undefined
  /**
   * How many processes should vote: an odd number from 1 to 9, the same on each. @defaultValue 5, or as many as `members` has or as vote
   * already, if that is more
   */
  voters?: number | undefined
  /** False: this process never gets a vote. @defaultValue whether it has a `directory` or `storage` */
  votes?: boolean | undefined
  /** What fails together with this process, such as a rack or a data centre: votes are spread over the zones. @defaultValue none */
  zone?: string | undefined
  /** A leader hands over to a voter that should `rather` lead, and one that should `seldom` to any other. @defaultValue no preference */
  leads?: 'rather' | 'seldom' | undefined
  /**
   * Closes at SIGTERM and SIGINT, and then ends the process; a second signal ends it at once. A function is awaited before the cluster
   * closes, for work that has to be finished first: `() => new Promise((done) => server.close(done))`. @defaultValue false
   */
  signals?: boolean | (() => unknown) | undefined
  /** State machines of your own, by name. Give them all from the first start on. @defaultValue none */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- each has commands and results of its own
  states?: Readonly<Record<string, StateMachine<any, any>>> | undefined
  /** How long a process may be silent before what it holds is free, ms. The same on each. @defaultValue 10,000 */
  aliveMs?: number | undefined
  /** Everything else that a RaftNode can be given, such as `logger` or `instrumentation`. */
  node?: Partial<RaftNodeOptions> | undefined
}
