// The state machine shared by these test programs: a running sum.
export class Counter {
  sum = 0
  apply = (by) => (this.sum += by)

  async *snapshot() {
    yield new TextEncoder().encode(String(this.sum))
  }

  async restore(chunks) {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.sum = Number(text)
  }
}

/** Throws if two values differ. Each program prints `ok` when it completes. */
export function expect(found, wanted) {
  const [is, should] = [found, wanted].map((value) => JSON.stringify(value))
  if (is !== should) throw new Error(`expected ${should}, got ${is}`)
}
