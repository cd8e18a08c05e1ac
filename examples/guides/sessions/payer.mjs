// A client that survives its own restart. Before it sends a command, it saves the session's `id` and `openedAt`, the
// sequence number and the command. After a restart it sends that command again.
import { note, noted } from './notes.mjs'
import { proposeOnce } from './once.mjs'

/** Make one `pay` call at a time. If one fails and leaves `notes.pending` set, call `finish` until that succeeds. */
export class Payer {
  static async open(node, file, { ttlMs = 7 * 86_400_000 } = {}) {
    const notes = noted(file)
    const session = await node.openSession({ id: notes?.id, openedAt: notes?.openedAt, ttlMs })
    const { id, openedAt } = session
    const payer = new Payer(session, file, notes ?? { id, openedAt, answered: 0, pending: null })
    // Let the cluster forget the answers received before the restart.
    session.acknowledge(payer.notes.answered)
    if (payer.notes.pending !== null) await payer.finish()
    return payer
  }

  constructor(session, file, notes) {
    Object.assign(this, { session, file, notes })
    note(file, notes)
  }

  async pay(command) {
    // The pending command may have run, and a new one with its sequence number would get that one's result.
    if (this.notes.pending !== null) throw new Error('an earlier payment is pending: call finish first')
    this.write({ pending: { sequence: this.notes.answered + 1, command } })
    return this.finish()
  }

  async finish() {
    const { sequence, command } = this.notes.pending
    const { result } = await proposeOnce(this.session, command, { sequence })
    // If you store the result, store it in this same file write, so that a crash can't lose it.
    this.write({ answered: sequence, pending: null })
    return result
  }

  write(changes) {
    const notes = { ...this.notes, ...changes }
    note(this.file, notes)
    this.notes = notes
  }
}
