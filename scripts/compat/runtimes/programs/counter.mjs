// The state machine of all these programs: a sum.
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

/** Throws when two values differ. Programs that come to their end print `ok`. */
export function expect(found, wanted) {
  const [is, should] = [found, wanted].map((value) => JSON.stringify(value))
  if (is !== should) throw new Error(`expected ${should}, got ${is}`)
}
