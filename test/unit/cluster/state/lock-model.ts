// A minimal reference model of processes and locks in ClusterState: each lock has a list, whose first entry holds it.
import type { ClusterCommand } from '../../../../src/cluster/state/cluster-state.js'
import type { LockCommand } from '../../../../src/cluster/state/locks.js'
import type { ProcessCommand } from '../../../../src/cluster/state/processes.js'

interface ModelProcess {
  readonly process: number
  readonly id: string
  beats: number
}

interface Ticket {
  readonly lock: string
  readonly process: number
  readonly ticket: number
  token: number
}

export class LockModel {
  processes: ModelProcess[] = []
  readonly tickets: Record<'locks' | 'roles', Ticket[]> = { locks: [], roles: [] }
  #lastProcess = 0
  #lastToken = 0

  apply(command: ClusterCommand, timestamp: number): unknown {
    this.#lastToken = Math.max(this.#lastToken, timestamp - 1)
    if (command[0] === 'processes') return this.#ofProcess(command[1])
    if (command[0] !== 'locks' && command[0] !== 'roles') throw new Error('not in the model')
    if (!this.processes.some(({ process }) => process === command[1])) return { type: 'ended' }
    return this.#ofLock(command[0], command[1], command[2])
  }

  holderOf(part: 'locks' | 'roles', lock: string): Ticket | undefined {
    return this.tickets[part].find((place) => place.lock === lock && place.token > 0)
  }

  #ofProcess(command: ProcessCommand): unknown {
    if (command.type === 'hello') {
      const before = this.processes.find(({ id }) => id === command.id)
      if ((before?.process ?? 0) !== command.after) return { type: 'other', process: before?.process ?? 0 }
      if (before !== undefined) this.#end(before.process)
      this.#lastProcess += 1
      this.processes.push({ process: this.#lastProcess, id: command.id, beats: 0 })
      return { type: 'alive', process: this.#lastProcess }
    }
    const incarnation = this.processes.find(({ process }) => process === command.process)
    if (incarnation === undefined) return { type: 'ended' }
    const isHeard = command.type === 'beat' || (command.type === 'silent' && command.beats !== incarnation.beats)
    if (command.type === 'beat') incarnation.beats += 1
    if (isHeard) return { type: 'alive', process: incarnation.process }
    this.#end(incarnation.process)
    return { type: 'ended' }
  }

  #ofLock(part: 'locks' | 'roles', process: number, command: LockCommand): unknown {
    const own = this.tickets[part].find((place) => place.process === process && place.ticket === command.ticket)
    if (command.type === 'leave') {
      this.tickets[part] = this.tickets[part].filter((place) => place !== own)
      this.#grant(part)
      return { type: 'left' }
    }
    const taken = this.holderOf(part, command.lock) !== undefined
    if (own === undefined && taken && !command.waits) return { type: 'taken' }
    const place = own ?? { lock: command.lock, process, ticket: command.ticket, token: 0 }
    if (own === undefined) this.tickets[part].push(place)
    this.#grant(part)
    return place.token > 0 ? { type: 'held', token: place.token } : { type: 'waiting' }
  }

  #end(process: number): void {
    this.processes = this.processes.filter((incarnation) => incarnation.process !== process)
    for (const part of ['locks', 'roles'] as const) {
      const freed = this.tickets[part].filter((place) => place.process === process && place.token > 0)
      this.tickets[part] = this.tickets[part].filter((place) => place.process !== process || place.token > 0)
      for (const place of freed.sort((one, other) => one.ticket - other.ticket)) {
        this.tickets[part] = this.tickets[part].filter((each) => each !== place)
        this.#grant(part)
      }
    }
  }

  /** Grants each free lock to its next waiter. */
  #grant(part: 'locks' | 'roles'): void {
    for (const lock of ['x', 'y']) {
      if (this.holderOf(part, lock) !== undefined) continue
      const waiting = this.tickets[part].filter((place) => place.lock === lock)
      const held = ({ process }: Ticket): number =>
        part === 'locks' ? 0 : this.tickets[part].filter((each) => each.process === process && each.token > 0).length
      const next = waiting.sort((one, other) => held(one) - held(other))[0]
      if (next === undefined) continue
      this.#lastToken += 1
      next.token = this.#lastToken
    }
  }
}
