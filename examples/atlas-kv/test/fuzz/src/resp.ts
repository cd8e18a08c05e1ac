// Fuzz targets for the RESP parsers: commands received by the server, and replies read by the demo client.
import { splitInline } from '../../../dist/resp/inline.js'
import { ProtocolError, RefusedCommand, RespParser } from '../../../dist/resp/parser.js'
import { ReplyParser } from '../../../dist/resp/reply-parser.js'
import { bytewise } from '../../../../../test/fuzz/dist/harness/streams.js'
import { expect, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const COMMANDS = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n*1\r\n$4\r\nPING\r\n'

const commands: FuzzTarget = {
  name: 'resp-commands',
  samples: () =>
    [COMMANDS, `PING\r\n${COMMANDS}GET "a b"\n`, '*-1\r\n*0\r\n*1\r\n$0\r\n\r\n'].map((text) => Buffer.from(text)),
  words: ['*1\r\n', '$1\r\n', '$-1\r\n', '*999999999\r\n', '$999999999\r\n', '\r', '\n'],
  feed(input) {
    const whole = commandsIn([input])
    expect(
      JSON.stringify(commandsIn(bytewise(input))) === JSON.stringify(whole),
      'bytes that come one by one make other commands',
    )
    const last = whole.at(-1)
    if (last !== undefined && 'error' in last) throw last.error
  },
  isRefusal: (error) => error instanceof ProtocolError,
}

type Found = { readonly command: unknown } | { readonly error: unknown; readonly message: string }

/** Parses commands as a connection does, stopping at the first error. */
function commandsIn(chunks: readonly Uint8Array[]): readonly Found[] {
  const found: Found[] = []
  const parser = new RespParser()
  try {
    for (const chunk of chunks) {
      parser.push(Buffer.from(chunk))
      for (let next = parser.next(); next !== null || parser.hasRest; next = parser.next()) {
        if (next === null) continue
        if (next instanceof RefusedCommand) found.push({ command: next.line })
        else found.push({ command: next.map((argument) => argument.toString('latin1')) })
      }
    }
  } catch (error) {
    found.push({ error, message: String(error) })
  }
  return found
}

const inline: FuzzTarget = {
  name: 'resp-inline',
  samples: () => [Buffer.from(`set "a \\x41\\n" 'it\\'s' plain`)],
  words: ['"', "'", '\\', '\\x', ' ', '\0'],
  feed: (input) => (splitInline(Buffer.from(input)) === null ? 'refused' : undefined),
  isRefusal: () => false,
}

const REPLIES = ['+OK\r\n:12\r\n-ERR no\r\n$5\r\nvalue\r\n$-1\r\n', '*2\r\n*1\r\n:1\r\n$0\r\n\r\n*0\r\n*-1\r\n']

const replies: FuzzTarget = {
  name: 'resp-replies',
  samples: () => REPLIES.map((text) => Buffer.from(text)),
  words: ['*1\r\n', '*65536\r\n', '$65\r\n', '$999999999\r\n', '220 mail ready\r\n', 'SSH-2.0-x\r\n', '\r', '\n'],
  feed(input) {
    const whole = repliesIn([input])
    const cut = repliesIn(bytewise(input))
    // A non-RESP line is rejected as soon as it is detected, so with bytewise input the error message quotes less of
    // it.
    expect(
      cut.error === whole.error || (cut.error !== null && whole.error !== null),
      'only one way of cutting is refused',
    )
    if (whole.error !== null) throw whole.error
    expect(JSON.stringify(cut) === JSON.stringify(whole), 'bytes that come one by one make other replies')
  },
  isRefusal: (error) =>
    error instanceof Error &&
    /^(what answers there is not a RESP server|the server sent a reply beyond)/.test(error.message),
}

function repliesIn(chunks: readonly Uint8Array[]): { readonly found: readonly string[]; readonly error: unknown } {
  const found: string[] = []
  const parser = new ReplyParser()
  try {
    for (const chunk of chunks) for (const reply of parser.push(Buffer.from(chunk))) found.push(JSON.stringify(reply))
    return { found, error: null }
  } catch (error) {
    return { found, error }
  }
}

export const RESP_TARGETS: readonly FuzzTarget[] = [commands, inline, replies]
