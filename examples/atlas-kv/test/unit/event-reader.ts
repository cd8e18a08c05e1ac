// Parses server-sent events as a browser does: an event is dispatched at its terminating blank line, and the last event
// ID carries over.
export interface SentEvent {
  readonly id: string
  readonly data: any
}

export class EventReader {
  /** The id that a client would resume from. */
  lastId = ''
  /** Comment lines received, which a real client would ignore. */
  readonly comments: string[] = []
  readonly #body: AsyncIterator<Uint8Array>
  readonly #decoder = new TextDecoder()
  #text = ''

  constructor(body: AsyncIterable<Uint8Array>) {
    this.#body = body[Symbol.asyncIterator]()
  }

  /** Returns the next event, or null at the end of the stream. */
  async next(): Promise<SentEvent | null> {
    for (;;) {
      const block = await this.#block()
      if (block === null) return null
      const data: string[] = []
      for (const line of block.split('\n')) {
        if (line.startsWith(':')) this.comments.push(line)
        if (line.startsWith('id: ')) this.lastId = line.slice(4)
        if (line.startsWith('data: ')) data.push(line.slice(6))
      }
      if (data.length > 0) return { id: this.lastId, data: JSON.parse(data.join('\n')) }
    }
  }

  async end(): Promise<void> {
    await this.#body.return?.()
  }

  async #block(): Promise<string | null> {
    for (;;) {
      const end = this.#text.indexOf('\n\n')
      if (end >= 0) {
        const block = this.#text.slice(0, end)
        this.#text = this.#text.slice(end + 2)
        return block
      }
      const { done, value } = await this.#body.next()
      if (done === true) return null
      this.#text += this.#decoder.decode(value, { stream: true })
    }
  }
}
