// Tracks the map according to the log, and checks that the watchers' copies match it. A `Follower` models an
// application's own persistent copy of a map: the copy and its last version outlive the process, and the next
// incarnation resumes after that version.
import { isDeepStrictEqual } from 'node:util'
import type { Change } from '../../../../dist/cluster/types.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { AppliedEntry } from './layer-machine.js'

export class MapChecker {
  readonly name: string
  readonly #invariants: Invariants
  /** The map's contents by version, recorded after each entry that changed it. One entry may make several changes. */
  readonly #contents = new Map<number, ReadonlyMap<string, unknown>>([[0, new Map()]])
  #version = 0

  constructor(name: string, invariants: Invariants) {
    this.name = name
    this.#invariants = invariants
  }

  /** The latest map version that any node has applied. */
  get version(): number {
    return this.#version
  }

  /** Called once for each entry, in log order. */
  applied({ state }: AppliedEntry): void {
    const table = state.parts.maps.table(this.name)
    if (table === undefined || table.version === this.#version) return
    this.#version = table.version
    this.#contents.set(table.version, new Map([...table.entries.values()].map(({ key, value }) => [key, value])))
  }

  /** Checks that a copy equals the map's contents at the given version. */
  check(by: NodeId, version: number, copy: ReadonlyMap<string, unknown>): void {
    const due = this.#contents.get(version)
    if (due === undefined || isDeepStrictEqual(copy, due)) return
    this.fail(by, `has ${show(copy)} at version ${version}, where the map is ${show(due)}`)
  }

  fail(by: NodeId, problem: string): void {
    this.#invariants.fail('watch-complete', `a watcher of ${by} ${problem}`)
  }
}

export class Follower {
  readonly id: NodeId
  readonly #checker: MapChecker
  readonly #copy = new Map<string, unknown>()
  #version = 0

  constructor(id: NodeId, checker: MapChecker) {
    this.id = id
    this.#checker = checker
  }

  /** The last version delivered to this follower. */
  get version(): number {
    return this.#version
  }

  take(change: Change<unknown>): void {
    const { version } = change
    const isNext = change.type === 'reset' ? version > this.#version : version === this.#version + 1
    if (!isNext) {
      this.#checker.fail(this.id, `was told of version ${version} behind ${this.#version}, by a ${change.type}`)
    }
    this.#version = version
    if (change.type === 'reset') {
      this.#copy.clear()
      for (const [key, value] of change.entries) this.#copy.set(key, value)
    } else {
      if (!isDeepStrictEqual(this.#copy.get(change.key), change.previous)) {
        this.#checker.fail(this.id, `was told another value before version ${version} than it had`)
      }
      if (change.type === 'set') this.#copy.set(change.key, change.value)
      else this.#copy.delete(change.key)
    }
    this.#checker.check(this.id, version, this.#copy)
  }
}

function show(map: ReadonlyMap<string, unknown>): string {
  return JSON.stringify([...map].sort())
}
