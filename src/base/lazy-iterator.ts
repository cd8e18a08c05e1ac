// An async iterator that creates its underlying iterator on the first `next()` call, so that an unused iterable holds
// no resources. If the creation throws, that call rejects and the iterator ends.

export class LazyIterator<T> implements AsyncIterator<T, undefined> {
  readonly #begin: () => AsyncIterator<T, undefined>
  readonly #reject: (error: unknown) => Promise<never>
  #inner: AsyncIterator<T, undefined> | null = null
  #isDone = false

  constructor(begin: () => AsyncIterator<T, undefined>, reject: (error: unknown) => Promise<never>) {
    this.#begin = begin
    this.#reject = reject
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    if (this.#isDone) return { done: true, value: undefined }
    try {
      this.#inner ??= this.#begin()
    } catch (error) {
      this.#isDone = true
      return this.#reject(error)
    }
    return this.#inner.next()
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.#isDone = true
    await this.#inner?.return?.()
    return { done: true, value: undefined }
  }
}
