// How `helios-raft/cluster` makes a transport listen on a second address, which is not part of its public API.

/**
 * Keyed by TcpTransport. The function binds a free port on `host` and resolves to the transport's new address. The first
 * port stays open. Call it at most once successfully. It rejects like `listen`, and also if there are no credentials.
 */
export const listenAlsoOf: WeakMap<object, (host: string) => Promise<string>> = new WeakMap()
