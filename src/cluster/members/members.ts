// The entry point of this folder: the members of a cluster manage their own membership. `RaftNode` alone changes
// nobody's vote, because there an operator may know more.
import { RaftError } from '../../errors.js'
import type { Engine } from '../engine.js'
import type { Health } from '../types.js'
import { Care } from './care.js'
import { healthOf, named } from './health.js'
import type { Marks } from '../../node/rules/marks.js'
import { Outlook } from './outlook.js'
import { OwnPlace } from './own-place.js'
import { lossesBorne } from '../../node/rules/losses.js'

/** Create it before the node starts, so that it sees every entry. */
export class Members {
  readonly #outlook: Outlook
  readonly #place: OwnPlace
  #hasBeenSafe = false

  /** @param founders - how many the option `members` has */
  constructor(engine: Engine, marks: Marks = { votes: 'may' }, founders = 0) {
    this.#outlook = new Outlook(engine, marks, founders)
    this.#place = new OwnPlace(this.#outlook)
  }

  /**
   * Call after the node has started. Management continues while the process closes: it may have to give its own vote
   * away.
   */
  begin(): void {
    this.#outlook.engine.node.onLeadership(({ signal }) => new Care(this.#outlook, signal).run())
    void this.#place.keep()
  }

  health(): Health {
    const { marks, engine, presence } = this.#outlook
    const look = this.#outlook.look()
    const { status, wanted } = look
    const isInside = presence.isAlive(status.id)
    const health = healthOf(look, isInside)
    // It stays so. If readiness fell with each loss, one dead process would take all the others out of their service.
    const isSafe = health.bears > 0 || health.voters < 3 || marks.votes !== 'may'
    this.#hasBeenSafe ||= status.ready && status.quorumOk && isInside && isSafe
    // By its signs of life, which outlast a change of the leader.
    return { ...health, wanted, ready: this.#hasBeenSafe && engine.life.lease.isValid }
  }

  /** @throws RaftError if the others could not continue without this process */
  checkLeave(): void {
    const { status, seen } = this.#outlook.look()
    const others = seen.filter(({ id }) => id !== status.id)
    const voters = others.filter(({ votes }) => votes)
    const hasSpare = others.some(({ votes, marks, answers }) => !votes && marks?.votes === 'may' && answers)
    if (status.suffrage !== 'voter' || hasSpare || lossesBorne(voters, ({ answers }) => answers) >= 0) return
    const down = voters.filter(({ answers }) => !answers).map(({ id }) => id)
    const why =
      voters.length === 0
        ? 'it is the last voter'
        : `the others would have no majority while ${named(down)} ${down.length === 1 ? 'is' : 'are'} down`
    const start = down.length === 0 ? 'another process with a directory' : named(down, ' or ')
    const text = `'${status.id}' can't leave: ${why}. Start ${start} first, or close without leave`
    throw new RaftError('RAFT_INVALID_CONFIGURATION', text)
  }

  /** After the engine has closed, and before the node stops. @throws RaftError if this process was to leave, and is still a member */
  close(leaves: boolean): Promise<void> {
    return leaves ? this.#place.leave() : this.#place.sayGoodbye()
  }
}
