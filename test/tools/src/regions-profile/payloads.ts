// Creates the values that calls write, and checks that none crosses a link more than twice in one direction. Each value
// starts with its own number, so a copy is recognized in whichever message, batch or log entry it travels.
import type { Message } from '../../../../dist/core/messages.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { Crossing } from './far-network.js'

interface Payload {
  readonly sizeBytes: number
  /** The number of disruptions that were too early to affect the payload. */
  readonly earlierDisruptions: number
  /** The directed link on which the payload arrived behind a gap that is older than the payload. */
  rejectedOn: string | null
  /** The number of crossings, by directed link. */
  readonly crossings: Map<string, number>
}

/** A dropped entry. Until it is sent again, the follower rejects the entries behind it, even those created later. */
interface Gap {
  readonly link: string
  readonly index: number
  readonly earlierDisruptions: number
}

const MAX_CROSSINGS = 2
const MARK = '<payload '
const NUMBER_DIGITS = 6

export class Payloads {
  readonly #cluster: LayerCluster
  readonly #electionTimeoutMs: number
  readonly #all: Payload[] = []
  #disruptions = 0
  #term = 0
  #gap: Gap | null = null

  constructor(cluster: LayerCluster, electionTimeoutMs: number) {
    this.#cluster = cluster
    this.#electionTimeoutMs = electionTimeoutMs
  }

  create(sizeBytes: number): string {
    const payload: Payload = {
      sizeBytes,
      earlierDisruptions: this.#disruptions,
      rejectedOn: null,
      crossings: new Map(),
    }
    const number = this.#all.push(payload) - 1
    return `${MARK}${String(number).padStart(NUMBER_DIGITS, '0')}>`.padEnd(sizeBytes, '.')
  }

  /** Records a loss, a closed connection or a new leader. Each allows one more copy of the existing payloads. */
  disrupted(): void {
    this.#disruptions += 1
  }

  /** Records the loss of one message. */
  dropped({ from, to, message }: Omit<Crossing, 'tookMs'>): void {
    const index = message.type === 'appendEntries' ? message.entries[0]?.index : undefined
    if (index !== undefined) this.#gap = { link: linkOf(from, to), index, earlierDisruptions: this.#disruptions }
    this.disrupted()
  }

  crossed({ from, to, message, tookMs }: Crossing): void {
    const { coverage, invariants } = this.#cluster
    if (message.type === 'appendEntries' && message.term > this.#term) {
      this.#term = message.term
      this.#gap = null
      this.disrupted()
    }
    // A leader that is handing over discards a forward, so the proposer must send it again.
    if (message.type === 'proposeResponse' && message.refusal === 'transferring') this.disrupted()
    const link = linkOf(from, to)
    this.#followGap(link, message)
    for (const number of numbersOf(message)) {
      const { sizeBytes, earlierDisruptions, rejectedOn, crossings } = this.#all[number] as Payload
      const count = (crossings.get(link) ?? 0) + 1
      const allowed = MAX_CROSSINGS + this.#disruptions - earlierDisruptions + (rejectedOn === link ? 1 : 0)
      crossings.set(link, count)
      if (count > 1) coverage.count('regions.crossed.again')
      if (tookMs > 4 * this.#electionTimeoutMs) coverage.count(`regions.crossed.slowly.${message.type}`)
      if (count <= allowed) continue
      const problem = `payload ${number} of ${sizeBytes} bytes went ${link} ${count} times, last in a ${message.type}`
      invariants.fail('few-copies', `${problem}; ${allowed} are allowed`)
    }
  }

  /** Counts the loss for the payloads that arrive behind the gap, and closes the gap when its entry arrives. */
  #followGap(link: string, message: Message): void {
    const gap = this.#gap
    if (gap?.link !== link || message.type !== 'appendEntries') return
    if (message.entries.some(({ index }) => index === gap.index)) this.#gap = null
    if (message.prevLogIndex < gap.index) return
    for (const number of numbersOf(message)) {
      const payload = this.#all[number] as Payload
      if (payload.earlierDisruptions > gap.earlierDisruptions) payload.rejectedOn = link
    }
  }
}

function linkOf(from: string, to: string): string {
  return `from ${from} to ${to}`
}

function numbersOf(message: Message): number[] {
  return dataOf(message).flatMap(numbersIn)
}

function dataOf(message: Message): readonly Uint8Array[] {
  if (message.type === 'proposeRequest') return message.commands
  return message.type === 'appendEntries' ? message.entries.map(({ data }) => data) : []
}

function numbersIn({ buffer, byteOffset, byteLength }: Uint8Array): number[] {
  const bytes = Buffer.from(buffer, byteOffset, byteLength)
  const numbers: number[] = []
  for (let at = bytes.indexOf(MARK); at !== -1; at = bytes.indexOf(MARK, at + 1)) {
    const first = at + MARK.length
    numbers.push(Number(bytes.toString('latin1', first, first + NUMBER_DIGITS)))
  }
  return numbers
}
