// Parses RESP2 replies from a stream, for the client. The other side may not be a Redis server at all, so every length is checked before it
// is trusted, each byte is read once, and the size of a reply is limited.

/** An error reply is a value here, because only the caller knows what it means. */
export type Reply = string | number | null | Error | readonly Reply[]

/** A status, an error, a number or a length. */
const MAX_LINE_BYTES = 64 * 1024
/** As large as the largest reply of a server, with some room for the lengths in it. */
const MAX_REPLY_BYTES = 65 * 1024 * 1024
/** Values in one reply. An empty one costs its sender four bytes and us much more. */
const MAX_VALUES = 64 * 1024
const MAX_DEPTH = 8
const FIRST_BYTES = 4 * 1024
/** Of a line that isn't RESP, in the error. */
const SHOWN_BYTES = 80
const [CR, LF] = [13, 10]

/** An array that is not complete. */
interface OpenArray {
  readonly items: Reply[]
  readonly count: number
}

export class ReplyParser {
  #buffer = Buffer.allocUnsafe(FIRST_BYTES)
  /** Received bytes that haven't been consumed are between `#start` and `#end`. */
  #start = 0
  #end = 0
  /** No line ends before it. */
  #searched = 0
  /** Of the string that is being received; null while a line is. */
  #stringBytes: number | null = null
  readonly #open: OpenArray[] = []
  #replyBytes = 0
  #values = 0

  /** The replies that are now complete, in order. Throws if the input isn't RESP2 or is too large; the parser is unusable after that. */
  push(chunk: Buffer): readonly Reply[] {
    this.#append(chunk)
    const replies: Reply[] = []
    for (let value = this.#next(); value !== undefined; value = this.#next()) {
      const reply = this.#placed(value)
      if (reply === undefined) continue
      replies.push(reply)
      this.#replyBytes = 0
      this.#values = 0
    }
    if (this.#replyBytes + this.#end - this.#start > MAX_REPLY_BYTES) throw tooLarge()
    return replies
  }

  /** Doubles the buffer when it is full, so that a value that comes byte by byte is not copied for each of them. */
  #append(chunk: Buffer): void {
    const length = this.#end - this.#start
    if (this.#end + chunk.length > this.#buffer.length) {
      const room = Buffer.allocUnsafe(Math.max(FIRST_BYTES, 2 * (length + chunk.length)))
      this.#buffer.copy(room, 0, this.#start, this.#end)
      this.#buffer = room
      this.#searched -= this.#start
      this.#start = 0
      this.#end = length
    }
    chunk.copy(this.#buffer, this.#end)
    this.#end += chunk.length
  }

  /** The next value, or the beginning of an array; undefined until it is here whole. */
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
    if (this.#buffer[end] !== CR || this.#buffer[end + 1] !== LF) throw notResp('a string without its end')
    const text = this.#buffer.toString('utf8', this.#start, end)
    this.#stringBytes = null
    this.#take(length + 2)
    return text
  }

  /** -1 until the line has ended. */
  #lineEnd(): number {
    const at = this.#buffer.subarray(0, this.#end).indexOf('\r\n', Math.max(this.#start, this.#searched))
    const length = (at < 0 ? this.#end : at) - this.#start
    // Somebody who speaks another protocol may end lines in another way, or never.
    const isResp = length === 0 || '+-:$*'.includes(String.fromCharCode(this.#buffer[this.#start] ?? 0))
    if (!isResp || length > MAX_LINE_BYTES) {
      throw notResp(this.#buffer.toString('latin1', this.#start, this.#start + Math.min(length, MAX_LINE_BYTES)))
    }
    // A CR at the end may have its LF in the next piece.
    if (at < 0) this.#searched = this.#end - 1
    return at
  }

  #take(bytes: number): void {
    this.#start += bytes
    this.#replyBytes += bytes
  }

  /** Puts a value where it belongs. Returns the reply that this completes; undefined while an array still lacks values. */
  #placed(value: Reply | OpenArray): Reply | undefined {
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

/** -1 means nil; returns null if the text isn't a length. */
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
