// Keeps a reader of a file busy while its consumer waits for something else, such as the answer of a peer.

/** The same items, of which up to `count` are produced before they are asked for. An error surfaces in its place among them. */
export async function* readAhead<T>(source: AsyncGenerator<T, void>, count: number): AsyncGenerator<T, void> {
  const ask = (): Promise<IteratorResult<T, void>> => {
    const next = source.next()
    // The consumer may leave before it gets this far.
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
    // A generator takes its calls in order, so no read is under way after this.
    await source.return()
  }
}
