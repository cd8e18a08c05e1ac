// `helios-raft/tcp`: the TCP transport, for nodes in separate processes.
export type { TcpCounters } from './counters.js'
export type { TcpTransportOptions } from './options.js'
export type { TcpCredentials, TcpTextSource, TcpTlsOptions } from './security/credential-options.js'
export { TcpTransport } from './transport.js'
