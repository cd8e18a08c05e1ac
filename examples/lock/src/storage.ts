// The resource that the lock protects: a separate service that knows nothing about the cluster and has no clock. It
// rejects a write whose fencing token is older than the newest it has seen. A real service would persist that token
// atomically with the data.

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

  /** Returns whether the write was accepted. */
  write({ token, value }: Write): boolean {
    if (token < this.#newestToken) return false
    this.#newestToken = token
    this.#value = value
    return true
  }
}
