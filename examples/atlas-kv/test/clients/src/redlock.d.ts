// Type declarations for the parts of redlock 4 that the trial uses. The package ships no types.
declare module 'redlock' {
  import type { Redis } from 'ioredis'

  export default class Redlock {
    constructor(clients: readonly Redis[], options: { readonly retryCount: number; readonly retryDelay: number })
    lock(resource: string, ttl: number): Promise<{ unlock(): Promise<void> }>
  }
}
