// Records the peers that can't be dialled because one side refuses the other's credentials. Only this node's own dials
// count: a refused client hasn't proven an id, so a stranger could otherwise raise an alarm about any member.
import type { NodeId } from '../../../core/types.js'
import { oneLine } from '../../../base/values.js'

/** Maximum number of peers tracked. Further ones are only logged. */
export const MAX_REFUSED_PEERS: number = 128
/**
 * How long refusals must have continued before they are reported, in ms. A single one is normal during a change of
 * credentials, when the next security mode succeeds.
 */
const PERSISTENT_MS = 1_000
/** How long a refusal is reported if the peer isn't dialled again, in ms. */
const REMEMBERED_MS = 30_000

interface Refused {
  readonly peer: NodeId
  readonly address: string
  readonly reason: string
}

export class CredentialRefusals {
  readonly #now: () => number
  readonly #refusals = new Map<NodeId, { refused: Refused; firstAtMs: number; lastAtMs: number }>()

  /** `now` returns monotonic time in ms. */
  constructor(now: () => number) {
    this.#now = now
  }

  get current(): readonly Refused[] {
    this.#evictOld()
    return [...this.#refusals.values()]
      .filter(({ firstAtMs, lastAtMs }) => lastAtMs - firstAtMs >= PERSISTENT_MS)
      .map(({ refused }) => ({ ...refused }))
  }

  record({ peer, address, reason }: Refused): void {
    this.#evictOld()
    if (this.#refusals.size >= MAX_REFUSED_PEERS && !this.#refusals.has(peer)) return
    const lastAtMs = this.#now()
    const firstAtMs = this.#refusals.get(peer)?.firstAtMs ?? lastAtMs
    // Escape the reason, because it may contain names from a certificate.
    this.#refusals.set(peer, { refused: { peer, address, reason: oneLine(reason) }, firstAtMs, lastAtMs })
  }

  /** Called when the peer has authenticated. */
  accepted(peer: NodeId): void {
    this.#refusals.delete(peer)
  }

  /** Called when a dial has reached no process, so that a peer that has stopped isn't blamed for its credentials. */
  absent(peer: NodeId, address: string): void {
    if (this.#refusals.get(peer)?.refused.address === address) this.#refusals.delete(peer)
  }

  /** Called when this node's credentials have changed. */
  clear(): void {
    this.#refusals.clear()
  }

  #evictOld(): void {
    const now = this.#now()
    for (const [peer, { lastAtMs }] of this.#refusals) if (now - lastAtMs >= REMEMBERED_MS) this.#refusals.delete(peer)
  }
}
