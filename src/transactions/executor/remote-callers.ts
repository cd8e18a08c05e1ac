// What the leader of one term knows about the callers on other members. It takes each request at most once and in call
// order, and repeats a refusal that the caller may have missed.
import type { NodeId, Term } from '../../core/types.js'
import { encodeRefusals, type Refusal, type Request, type Requests } from '../calls/messages.js'

interface RemoteCaller {
  readonly member: NodeId
  /** The highest number taken. */
  last: number
  /** The refusals of the calls for which the caller may still wait, by number. */
  readonly refusals: Map<number, Refusal>
}

/** Calls of one caller that are refused for the same reason. */
interface DueRefusals {
  readonly caller: string
  readonly refusal: Refusal
  readonly numbers: number[]
}

/** These keep a message below the smallest limit of a channel. */
const MAX_NUMBERS = 64
const MAX_TEXT_LENGTH = 1_000

export class RemoteCallers {
  readonly #term: Term
  readonly #send: (to: NodeId, bytes: Uint8Array) => void
  /** None is ever forgotten, or a late duplicate would run again. Each start of a member adds at most one. */
  readonly #callers = new Map<string, RemoteCaller>()
  readonly #due: DueRefusals[] = []

  constructor(term: Term, send: (to: NodeId, bytes: Uint8Array) => void) {
    this.#term = term
    this.#send = send
  }

  /** Returns the requests of a message that are new, unless an earlier one is missing. */
  take(member: NodeId, { caller: id, previous, oldest, requests }: Requests): readonly Request[] {
    const caller = this.#callers.getOrInsertComputed(id, () => ({ member, last: 0, refusals: new Map() }))
    for (const number of caller.refusals.keys()) if (number < oldest) caller.refusals.delete(number)
    if (previous > caller.last) return []
    const { last } = caller
    caller.last = Math.max(last, requests.at(-1)?.number ?? 0)
    if ((requests[0]?.number ?? 0) > last) return requests
    for (const { number } of requests) {
      const refusal = caller.refusals.get(number)
      if (refusal !== undefined) this.refuse(id, number, refusal)
    }
    return requests.filter(({ number }) => number > last)
  }

  refuse(caller: string, number: number, refusal: Refusal): void {
    this.#callers.get(caller)?.refusals.set(number, refusal)
    const last = this.#due.at(-1)
    const joinsLast = last?.caller === caller && last.refusal.message === refusal.message
    if (joinsLast && last.numbers.length < MAX_NUMBERS) last.numbers.push(number)
    else this.#due.push({ caller, refusal, numbers: [number] })
  }

  /** Sends the refusals that are due. */
  flush(): void {
    if (this.#due.length === 0) return
    for (const { caller, numbers, refusal: whole } of this.#due.splice(0)) {
      const { member } = this.#callers.get(caller) as RemoteCaller
      const refusal = { ...whole, message: whole.message.slice(0, MAX_TEXT_LENGTH) }
      this.#send(member, encodeRefusals({ type: 'refusals', term: this.#term, caller, numbers, refusal }))
    }
  }
}
