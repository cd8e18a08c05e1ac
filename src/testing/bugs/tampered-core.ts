// A core whose events, Outputs and state are changed from outside. With it most seeded bugs need no support in the library.
import type { CoreEvent, ReceiveEvent } from '../../core/event.js'
import type { Envelope, Message, OutboundMessage } from '../../core/messages.js'
import { Output } from '../../core/output.js'
import type { CoreOptions, CoreState, CoreView } from '../../core/state.js'
import type { Internals, SteppedCore } from '../../node/rules/internals.js'

/** The changes to one incarnation of a node. */
export interface Tampering {
  /** Called before each event. Returns the event that the core gets instead, or null for none. */
  readonly before?: ((event: CoreEvent) => CoreEvent | null) | undefined
  /** Called after each step, with an Output that holds only what this event caused. */
  readonly after?: ((output: Output, event: CoreEvent) => void) | undefined
}

/** What such a change can use. */
export interface Victim {
  readonly state: CoreState
  readonly options: CoreOptions
  /** Steps one more event, and adds its effects to `output`. */
  readonly also: (event: CoreEvent, output: Output) => void
}

/** Internals that change the core of each incarnation of each node. */
export function tampered(begin: (victim: Victim) => Tampering): Internals {
  return {
    wrapCore: (core, options) => {
      const also = (event: CoreEvent, output: Output): void => merge(core.step(event), output)
      return new TamperedCore(core, begin({ state: core.state as CoreState, options, also }))
    },
  }
}

/** The message of a `receive` event, if it is one of that type. */
export function received<Type extends Message['type']>(
  event: CoreEvent,
  type: Type,
): Extract<Message, { type: Type }> | null {
  if (event.type !== 'receive' || event.message.type !== type) return null
  return event.message as Extract<Message, { type: Type }>
}

/** The same event with another message. */
export function withMessage(event: CoreEvent, message: Message): ReceiveEvent {
  return { ...(event as ReceiveEvent), message }
}

/** Sends at once what should wait for the disk. */
export function hurry(output: Output, isHurried: (message: OutboundMessage) => boolean): void {
  const waiting = output.messagesAfterPersist.splice(0)
  for (const envelope of waiting) {
    output[isHurried(envelope.message) ? 'messages' : 'messagesAfterPersist'].push(envelope)
  }
}

/** Replaces each message that is sent with the result of `alter`; null drops it. */
export function alterMessages(output: Output, alter: (envelope: Envelope) => OutboundMessage | null): void {
  for (const slot of ['messages', 'messagesAfterPersist'] as const) {
    for (const envelope of output[slot].splice(0)) {
      const message = alter(envelope)
      if (message !== null) output[slot].push({ to: envelope.to, message })
    }
  }
}

class TamperedCore implements SteppedCore {
  readonly #core: SteppedCore
  readonly #tampering: Tampering
  #deadline = 0

  constructor(core: SteppedCore, tampering: Tampering) {
    this.#core = core
    this.#tampering = tampering
  }

  get state(): CoreView {
    return this.#core.state
  }

  /** All events. The Output of each must not hold anything of an earlier one. */
  standsAlone(): boolean {
    return true
  }

  step(event: CoreEvent, output: Output = new Output()): Output {
    const { before, after } = this.#tampering
    const altered = before === undefined ? event : before(event)
    if (altered === null) {
      output.deadline = this.#deadline
      return output
    }
    const result = this.#core.step(altered, output)
    after?.(result, altered)
    this.#deadline = result.deadline
    // An Output remembers the positions of its messages, so no later event may be merged into a changed one.
    result.endsBatch = true
    return result
  }
}

/** Adds the effects of a further step. Unlike in the library's own batches, it may come after a change of role. */
function merge(more: Output, output: Output): void {
  if (more.append !== undefined) output.addEntries(more.append.entries, more.append.epoch)
  if (more.hardState !== undefined) output.setHardState(more.hardState)
  if (more.commitIndex !== undefined) output.setCommitIndex(more.commitIndex)
  if (more.compactTo !== undefined) output.setCompactTo(more.compactTo)
  if (more.leader !== undefined) output.leader = more.leader
  for (const field of ['messages', 'messagesAfterPersist'] as const) output[field].push(...more[field])
  output.reads.push(...more.reads)
  output.results.push(...more.results)
  output.roles.push(...more.roles)
  output.transfers.push(...more.transfers)
  output.deadline = more.deadline
}

/** If the event is a received message of that type, the same event with other fields in the message; else the event itself. */
export function withFields<Type extends Message['type']>(
  event: CoreEvent,
  type: Type,
  fields: Partial<Extract<Message, { type: Type }>>,
): CoreEvent {
  if (event.type !== 'receive' || event.message.type !== type) return event
  return { ...event, message: { ...event.message, ...fields } as Message }
}
