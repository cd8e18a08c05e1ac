// The state machine of the release data and the upgrade tests: one counter per name. Commands are [name, by].
export class Counts {
  #counts = new Map()

  apply = ([name, by]) => {
    const count = (this.#counts.get(name) ?? 0) + by
    this.#counts.set(name, count)
    return count
  }

  async *snapshot() {
    yield new TextEncoder().encode(JSON.stringify([...this.#counts]))
  }

  async restore(chunks) {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk, { stream: true })
    this.#counts = new Map(JSON.parse(text))
  }

  get all() {
    return Object.fromEntries(this.#counts)
  }
}
