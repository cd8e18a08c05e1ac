// A minimal reference model of processes and locks in ClusterState: each lock has a list, whose first entry holds it.
import type { ClusterCommand } from '../../../src/cluster/state/cluster-state.js'
import type { LockCommand } from '../../../src/cluster/state/locks.js'
import type { ProcessCommand } from '../../../src/cluster/state/processes.js'

interface Life {
  readonly process: number
  readonly id: string
  beats: number
}

interface Place {
  readonly lock: string
  readonly process: number
  readonly ticket: number
  token: number
}

export class LockModel {
  lives: Life[] = []
  readonly places: Record<'locks' | 'roles', Place[]> = { locks: [], roles: [] }
  #lastLife = 0
  #lastToken = 0

  apply(command: ClusterCommand, timestamp: number): unknown {
    this.#lastToken = Math.max(this.#lastToken, timestamp - 1)
    if (command[0] === 'processes') return this.#ofProcess(command[1])
    if (command[0] !== 'locks' && command[0] !== 'roles') throw new Error('not in the model')
    if (!this.lives.some(({ process }) => process === command[1])) return { type: 'ended' }
    return this.#ofLock(command[0], command[1], command[2])
  }

  holderOf(part: 'locks' | 'roles', lock: string): Place | undefined {
    return this.places[part].find((place) => place.lock === lock && place.token > 0)
  }

  #ofProcess(command: ProcessCommand): unknown {
    if (command.type === 'hello') {
      const before = this.lives.find(({ id }) => id === command.id)
      if ((before?.process ?? 0) !== command.after) return { type: 'other', process: before?.process ?? 0 }
      if (before !== undefined) this.#end(before.process)
      this.#lastLife += 1
      this.lives.push({ process: this.#lastLife, id: command.id, beats: 0 })
      return { type: 'alive', process: this.#lastLife }
    }
    const life = this.lives.find(({ process }) => process === command.process)
    if (life === undefined) return { type: 'ended' }
    const isHeard = command.type === 'beat' || (command.type === 'silent' && command.beats !== life.beats)
    if (command.type === 'beat') life.beats += 1
    if (isHeard) return { type: 'alive', process: life.process }
    this.#end(life.process)
    return { type: 'ended' }
  }

  #ofLock(part: 'locks' | 'roles', process: number, command: LockCommand): unknown {
    const own = this.places[part].find((place) => place.process === process && place.ticket === command.ticket)
    if (command.type === 'leave') {
      this.places[part] = this.places[part].filter((place) => place !== own)
      this.#grant(part)
      return { type: 'left' }
    }
    const taken = this.holderOf(part, command.lock) !== undefined
    if (own === undefined && taken && !command.waits) return { type: 'taken' }
    const place = own ?? { lock: command.lock, process, ticket: command.ticket, token: 0 }
    if (own === undefined) this.places[part].push(place)
    this.#grant(part)
    return place.token > 0 ? { type: 'held', token: place.token } : { type: 'waiting' }
  }

  #end(process: number): void {
    this.lives = this.lives.filter((life) => life.process !== process)
    for (const part of ['locks', 'roles'] as const) {
      const freed = this.places[part].filter((place) => place.process === process && place.token > 0)
      this.places[part] = this.places[part].filter((place) => place.process !== process || place.token > 0)
      for (const place of freed.sort((one, other) => one.ticket - other.ticket)) {
        this.places[part] = this.places[part].filter((each) => each !== place)
        this.#grant(part)
      }
    }
  }

  /** Grants each free lock to its next waiter. */
  #grant(part: 'locks' | 'roles'): void {
    for (const lock of ['x', 'y']) {
      if (this.holderOf(part, lock) !== undefined) continue
      const waiting = this.places[part].filter((place) => place.lock === lock)
      const held = ({ process }: Place): number =>
        part === 'locks' ? 0 : this.places[part].filter((each) => each.process === process && each.token > 0).length
      const next = waiting.sort((one, other) => held(one) - held(other))[0]
      if (next === undefined) continue
      this.#lastToken += 1
      next.token = this.#lastToken
    }
  }
}
