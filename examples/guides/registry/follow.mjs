// The client's side of a watch. Whenever a connection ends or falls silent, it resumes on the next node.
import { once } from 'node:events'
import { get } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

const SILENCE_MS = 5_000

/** Yields each event once, in order, until `signal` aborts. On a `reset`, replace all instances that you know. */
export async function* follow(urls, { signal, onError = console.warn } = {}) {
  let cursor = ''
  for (let attempt = 0; !signal?.aborted; attempt++) {
    const request = get(`${urls[attempt % urls.length]}/watch?after=${cursor}`, { signal, timeout: SILENCE_MS })
    request.on('timeout', () => request.destroy())
    request.on('error', () => {}) // the `await`s below throw as well
    try {
      const [response] = await once(request, 'response')
      // Not readline, which also ends a line at U+2028, and JSON may hold that.
      let rest = ''
      for await (const chunk of response.setEncoding('utf8')) {
        const lines = (rest + chunk).split('\n')
        rest = lines.pop()
        for (const line of lines.filter(Boolean)) {
          signal?.throwIfAborted()
          const event = JSON.parse(line)
          cursor = event.cursor
          yield event
        }
      }
    } catch (error) {
      if (!signal?.aborted) onError(error)
    } finally {
      request.destroy()
    }
    await sleep(100)
  }
}
