// Protected mode, as in Redis: a server without a password serves only loopback clients. RESP and HTTP share this
// decision, which rests on the socket's peer address alone, because a client can write anything into a header.
//
// The server still starts, so that `--listen :6379` works on one machine. `--insecure` doesn't lift protected mode,
// because it also weakens Raft.
import type { Socket } from 'node:net'
import { isLoopback } from '../config/values.js'
import type { ClientFaults } from './client-faults.js'

/** The error code of an HTTP request that protected mode refuses. */
export const PROTECTED_MODE = 'PROTECTED_MODE'

/** Returns null for a loopback client. Counts and logs any other client, and returns the reason to give it. */
export function protectedModeRefusal({ remoteAddress }: Socket, faults: ClientFaults | undefined): string | null {
  // A socket that was reset has no address. It may be a local health check, which must not raise an alarm.
  if (remoteAddress === undefined) return 'the connection is closed'
  if (isLoopback({ host: remoteAddress })) return null
  faults?.add('protectedMode', remoteAddress)
  return `Atlas KV is in protected mode: it has no password, so it serves only loopback clients, and not ${remoteAddress}. Restart every node with --requirepass-file FILE, or with --protected-mode=false if anyone who reaches it may read and change everything`
}
