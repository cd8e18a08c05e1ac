// Loads a recorded run from a file or a URL. Failures are reported as one-sentence messages for the user.
import { isRaftError } from '../../../dist/base/errors.js'
import { openRun, type RecordedRun } from './recorded-run.js'
import { MAX_TRACE_BYTES, TRACE_LIMIT } from './run.js'

/** An error whose message is shown to the user. */
export class OpenError extends Error {}

export type Progress = (lines: number) => void

/** @throws OpenError */
export async function runOfFile(file: File, progress: Progress): Promise<RecordedRun> {
  if (file.size > MAX_TRACE_BYTES) throw tooLarge(`'${file.name}'`)
  return readRun(`'${file.name}'`, chunksOf(file.stream()), progress)
}

/**
 * Fetches a run, without sending cookies or a referrer.
 * @throws OpenError
 */
export async function runOfUrl(address: string, base: string, progress: Progress): Promise<RecordedRun> {
  if (!URL.canParse(address, base)) throw new OpenError(`'${address}' is not a valid URL.`)
  const url = new URL(address, base)
  if (url.protocol === 'file:') {
    throw new OpenError('Browsers don’t let a page read file: URLs. Use “Open a file” instead.')
  }
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new OpenError(`The URL must begin with http: or https:, not ${url.protocol}`)
  }
  const response = await fetch(url, { credentials: 'omit', referrerPolicy: 'no-referrer' }).catch(() => null)
  if (response === null) {
    const cause = 'The server is unreachable, or doesn’t allow other pages to read it (Access-Control-Allow-Origin).'
    throw new OpenError(`${url.href} can’t be read. ${cause}`)
  }
  if (!response.ok) throw new OpenError(`${url.href} returned ${response.status} ${response.statusText}`.trimEnd())
  if (response.body === null) throw new OpenError(`${url.href} is empty.`)
  return readRun(url.href, chunksOf(response.body), progress)
}

async function readRun(name: string, chunks: AsyncIterable<Uint8Array>, progress: Progress): Promise<RecordedRun> {
  const yieldToBrowser = async (lines: number): Promise<void> => {
    progress(lines)
    await new Promise((resolve) => setTimeout(resolve))
  }
  try {
    return await openRun(await boundedText(name, chunks), yieldToBrowser)
  } catch (error) {
    if (error instanceof OpenError) throw error
    throw new OpenError(`${name} can’t be played: ${describeError(error)}`, { cause: error })
  }
}

/** Explains why a trace can't be played. The trace reader's errors already include the line and the fix. */
function describeError(error: unknown): string {
  if (!isRaftError(error)) return `${error instanceof Error ? error.message : String(error)}.`
  if (/^line 1 .*'seed \d+'/.test(error.message)) {
    return 'it is a script. `npm run sim -- --script FILE --trace OTHER` records a trace of it.'
  }
  if (error.code === 'RAFT_CORRUPTION' && /^line 1 /.test(error.message)) {
    return 'it is not a trace of the simulator. `npm run sim -- --seed S --trace FILE` writes one.'
  }
  return `${error.message}.`
}

async function boundedText(name: string, chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder()
  let text = ''
  let bytes = 0
  for await (const chunk of chunks) {
    bytes += chunk.length
    if (bytes > MAX_TRACE_BYTES) throw tooLarge(name)
    text += decoder.decode(chunk, { stream: true })
  }
  return text + decoder.decode()
}

const tooLarge = (name: string): OpenError =>
  new OpenError(`${name} is larger than this page’s limit of ${TRACE_LIMIT}. Read it with \`npm run replay -- FILE\`.`)

/** Iterates over a stream, because not every browser supports async iteration of streams. */
async function* chunksOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader()
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
