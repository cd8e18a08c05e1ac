// Prefetches from a file reader while its consumer waits for something else, such as a peer's response.

/**
 * Yields the items of `source`, prefetching up to `count` of them. An error is thrown at its position in the sequence.
 */
export async function* readAhead<T>(source: AsyncGenerator<T, void>, count: number): AsyncGenerator<T, void> {
  const ask = (): Promise<IteratorResult<T, void>> => {
    const next = source.next()
    // Avoid an unhandled rejection if the consumer stops before this item.
    next.catch(() => undefined)
    return next
  }
  const asked = Array.from({ length: count }, ask)
  try {
    for (let item = await asked.shift(); item?.done === false; item = await asked.shift()) {
      asked.push(ask())
      yield item.value
    }
  } finally {
    // An async generator handles calls in order, so once `return` resolves, all prefetched reads have finished.
    await source.return()
  }
}
