// What the trial uses of redlock 4, which has no types of its own.
declare module 'redlock' {
  import type { Redis } from 'ioredis'

  export default class Redlock {
    constructor(clients: readonly Redis[], options: { readonly retryCount: number; readonly retryDelay: number })
    lock(resource: string, ttl: number): Promise<{ unlock(): Promise<void> }>
  }
}
