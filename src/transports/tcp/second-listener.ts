// Lets `helios-raft/cluster` make a TcpTransport listen on a second address, without adding that to the public API.

/**
 * Maps each TcpTransport to a function that makes it listen on an additional, free port of `host`. The function
 * resolves to the new address, and may succeed only once per transport. It rejects for the same reasons as `listen`,
 * and also if the transport has no credentials.
 */
export const listenAlsoOf: WeakMap<object, (host: string) => Promise<string>> = new WeakMap()
