// Lets `helios-raft/cluster` make a TcpTransport listen on a second address, without adding that to the public API.

/**
 * Maps each TcpTransport to a function that also listens on a free port of `host`, and resolves to the new address. The
 * first port stays open. The function may succeed only once. It rejects like `listen`, and also if there are no
 * credentials.
 */
export const listenAlsoOf: WeakMap<object, (host: string) => Promise<string>> = new WeakMap()
