// What the lock protects: a service of its own, which knows nothing of the cluster and has no clock. It refuses a write
// whose token is older than the newest it has seen. A real service keeps that token as durably as the data, in the same
// write.

export interface Write {
  readonly token: number
  readonly value: string
}

export class Storage {
  #newestToken = 0
  #value = ''

  get value(): string {
    return this.#value
  }

  /** Whether the write was accepted. */
  write({ token, value }: Write): boolean {
    if (token < this.#newestToken) return false
    this.#newestToken = token
    this.#value = value
    return true
  }
}
