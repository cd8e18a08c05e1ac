// Matches the sent and received messages of a recorded run by their content. A message that never arrived was lost at an unknown time.
import type { Message, NodeId } from 'helios-raft/core'
import type { TraceLine } from '../../../dist/testing/trace/trace-lines.js'
import type { Flight } from '../world/network.js'

/** How long a lost message is shown, in simulated ms. */
const LOST_AFTER_MS = 5

export class FlightTracker {
  readonly flights: Flight[] = []
  /** Messages in flight, by content. */
  readonly #open = new Map<string, Flight[]>()

  take({ atMs, node, body }: TraceLine): void {
    if (body.step === 'send') {
      const message = body['message'] as Message
      const to = String(body['to'])
      const flight = {
        from: node,
        to,
        message: slim(message),
        sentAt: atMs,
        endsAt: atMs + LOST_AFTER_MS,
        isLost: true,
      }
      this.flights.push(flight)
      const key = keyOf(node, to, message)
      const open = this.#open.get(key)
      if (open === undefined) this.#open.set(key, [flight])
      else open.push(flight)
    }
    if (body.step !== 'receive') return
    const { from, message } = body['event'] as { readonly from: NodeId; readonly message: Message }
    const flight = this.#open.get(keyOf(from, node, message))?.shift()
    if (flight === undefined) return
    flight.endsAt = atMs
    flight.isLost = false
  }
}

const keyOf = (from: NodeId, to: NodeId, message: Message): string => `${from} ${to} ${JSON.stringify(message)}`

/** Keeps only the first entry, which determines the colour. */
function slim(message: Message): Flight['message'] {
  return message.type === 'appendEntries' ? { ...message, entries: message.entries.slice(0, 1) } : message
}
