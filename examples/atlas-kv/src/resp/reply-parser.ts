// Client-side parser for a stream of RESP2 replies. The peer may not be a Redis server at all, so every length is
// validated before use, each byte is read once, and the size of a reply is limited.

/** A parsed reply. An error reply is returned as a value, because only the caller can interpret it. */
export type Reply = string | number | null | Error | readonly Reply[]

/** Maximum length of a line that holds a status, an error, a number or a length. */
const MAX_LINE_BYTES = 64 * 1024
/** Maximum reply size: the server's reply limit, plus headroom for the framing. */
const MAX_REPLY_BYTES = 65 * 1024 * 1024
/** Maximum number of values in one reply. An empty value costs the sender four bytes, but the parser much more. */
const MAX_VALUES = 64 * 1024
const MAX_DEPTH = 8
const FIRST_BYTES = 4 * 1024
/** Maximum bytes of a non-RESP line that are quoted in the error. */
const SHOWN_BYTES = 80
const CR = 13
const LF = 10

/** An array whose items have not all arrived yet. */
interface OpenArray {
  readonly items: Reply[]
  readonly count: number
}

export class ReplyParser {
  #buffer = Buffer.allocUnsafe(FIRST_BYTES)
  /** Received bytes that haven't been consumed are between `#start` and `#end`. */
  #start = 0
  #end = 0
  /** Offset at which the search for a line ending resumes. */
  #searched = 0
  /** Length of the bulk string being received, or null while a line is being received. */
  #stringBytes: number | null = null
  readonly #open: OpenArray[] = []
  #replyBytes = 0
  #values = 0

  /**
   * Consumes a chunk and returns the replies that it completes, in order. Throws if the input isn't RESP2 or is too
   * large; the parser is unusable after that.
   */
  push(chunk: Buffer): readonly Reply[] {
    this.#append(chunk)
    const replies: Reply[] = []
    for (let value = this.#next(); value !== undefined; value = this.#next()) {
      const reply = this.#addValue(value)
      if (reply === undefined) continue
      replies.push(reply)
      this.#replyBytes = 0
      this.#values = 0
    }
    if (this.#replyBytes + this.#end - this.#start > MAX_REPLY_BYTES) throw tooLarge()
    return replies
  }

  /**
   * Appends a chunk, doubling the buffer when it is full, so that a value that arrives byte by byte isn't copied for
   * every byte.
   */
  #append(chunk: Buffer): void {
    const length = this.#end - this.#start
    if (this.#end + chunk.length > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(FIRST_BYTES, 2 * (length + chunk.length)))
      this.#buffer.copy(grown, 0, this.#start, this.#end)
      this.#buffer = grown
      this.#searched -= this.#start
      this.#start = 0
      this.#end = length
    }
    chunk.copy(this.#buffer, this.#end)
    this.#end += chunk.length
  }

  /** Parses the next value or array header. Returns undefined until it has fully arrived. */
  #next(): Reply | OpenArray | undefined {
    if (this.#stringBytes !== null) return this.#string(this.#stringBytes)
    const lineEnd = this.#lineEnd()
    if (lineEnd < 0) return undefined
    const from = this.#start
    const text = this.#buffer.toString('utf8', from + 1, lineEnd)
    this.#take(lineEnd + 2 - from)
    switch (String.fromCharCode(this.#buffer[from] ?? 0)) {
      case '+':
        return text
      case '-':
        return new Error(text)
      case ':':
        if (/^-?\d{1,19}$/.test(text)) return Number(text)
        break
      case '$': {
        const length = lengthOf(text)
        if (length === -1) return null
        if (length === null) break
        if (length > MAX_REPLY_BYTES) throw tooLarge()
        this.#stringBytes = length
        return this.#string(length)
      }
      case '*': {
        const count = lengthOf(text)
        if (count === -1) return null
        if (count === null) break
        if (count > MAX_VALUES || this.#open.length >= MAX_DEPTH) throw tooLarge()
        return count === 0 ? [] : { items: [], count }
      }
    }
    throw notResp(this.#buffer.toString('latin1', from, lineEnd))
  }

  #string(length: number): string | undefined {
    if (this.#end - this.#start < length + 2) return undefined
    const end = this.#start + length
    if (this.#buffer[end] !== CR || this.#buffer[end + 1] !== LF) throw notResp('an unterminated string')
    const text = this.#buffer.toString('utf8', this.#start, end)
    this.#stringBytes = null
    this.#take(length + 2)
    return text
  }

  /** Returns the offset of the current line's CRLF, or -1 if it hasn't arrived yet. */
  #lineEnd(): number {
    const at = this.#buffer.subarray(0, this.#end).indexOf('\r\n', Math.max(this.#start, this.#searched))
    const length = (at < 0 ? this.#end : at) - this.#start
    // Fail early: a peer that speaks another protocol may never send a CRLF.
    const isResp = length === 0 || '+-:$*'.includes(String.fromCharCode(this.#buffer[this.#start] ?? 0))
    if (!isResp || length > MAX_LINE_BYTES) {
      throw notResp(this.#buffer.toString('latin1', this.#start, this.#start + Math.min(length, MAX_LINE_BYTES)))
    }
    // The last byte may be a CR whose LF is in the next chunk.
    if (at < 0) this.#searched = this.#end - 1
    return at
  }

  #take(bytes: number): void {
    this.#start += bytes
    this.#replyBytes += bytes
  }

  /**
   * Adds a value to the innermost open array, if any. Returns the reply that the value completes, or undefined while an
   * array is still incomplete.
   */
  #addValue(value: Reply | OpenArray): Reply | undefined {
    this.#values += 1
    if (this.#values > MAX_VALUES) throw tooLarge()
    if (isOpen(value)) {
      this.#open.push(value)
      return undefined
    }
    let reply: Reply = value
    for (;;) {
      const array = this.#open.at(-1)
      if (array === undefined) return reply
      array.items.push(reply)
      if (array.items.length < array.count) return undefined
      this.#open.pop()
      reply = array.items
    }
  }
}

function isOpen(value: Reply | OpenArray): value is OpenArray {
  return typeof value === 'object' && value !== null && 'items' in value
}

/** Parses a length, where -1 means nil. Returns null if the text isn't a valid length. */
function lengthOf(text: string): number | null {
  return text === '-1' ? -1 : /^\d{1,9}$/.test(text) ? Number(text) : null
}

function notResp(line: string): Error {
  const shown = JSON.stringify(line.length > SHOWN_BYTES ? `${line.slice(0, SHOWN_BYTES)}…` : line)
  return new Error(`what answers there is not a RESP server: it sent ${shown}; name the RESP port of a node`)
}

function tooLarge(): Error {
  return new Error(`the server sent a reply beyond ${MAX_REPLY_BYTES} bytes or ${MAX_VALUES} values`)
}
