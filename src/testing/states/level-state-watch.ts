// Watches subclasses of `LevelState` for the two mistakes that their snapshots don't explain: a missing `await` in
// `execute`, and state that is kept in a field instead of the transaction.
import { storeOfState } from '../../abstract-level/state/level-state.js'
import { missingAwaitListeners } from '../../abstract-level/state/transaction.js'
import { allFieldsOf, textOfState } from './own-state.js'
import { partsByPath } from './parts.js'
import { inPart } from './snapshot-difference.js'
import { warnOnce } from './warn-once.js'

interface WatchedState {
  readonly path: string
  readonly state: object
  /** The canonical text of each field when the watch began. */
  readonly fields: ReadonlyMap<string, string>
}

export function isLevelState(machine: object): boolean {
  return storeOfState.has(machine)
}

/** Watches the state machines of one run of a test. */
export class LevelStateWatch {
  /** Describes the first missing `await` that was noticed; null if there was none. */
  missingAwait: string | null = null
  readonly #watched: WatchedState[] = []
  #hasEnded = false

  get isWatching(): boolean {
    return this.#watched.length > 0
  }

  /** Watches a new state machine, if it is a `LevelState` or has any among its parts. */
  add(machine: object): void {
    for (const [path, state] of partsByPath(machine)) {
      const store = storeOfState.get(state)
      if (store === undefined) continue
      // Reading private fields is slow, and new instances are alike.
      const twin = this.#watched.find((each) => each.path === path && each.state.constructor === state.constructor)
      this.#watched.push({ path, state, fields: twin?.fields ?? textsOf(state) })
      missingAwaitListeners.set(store, (text) => {
        if (this.#hasEnded) warnOnce([inPart(path, text)])
        else this.missingAwait ??= inPart(path, text)
      })
    }
  }

  /** Ends the run. A missing `await` that shows later becomes a process warning. */
  end(): void {
    this.#hasEnded = true
  }

  /** Describes each field that has changed. That is harmless in itself, but may be the cause of a failure. */
  changedFields(): readonly string[] {
    const advice = 'a field is lost in a restart and survives a restore, so keep that state in the transaction'
    const found = this.#watched.flatMap(({ path, state, fields }) =>
      [...textsOf(state)]
        .filter(([name, text]) => text !== (fields.get(name) ?? textOfState(undefined)))
        .map(([name]) => inPart(path, `the field \`${name}\` of your LevelState changed: ${advice}`)),
    )
    return [...new Set(found)]
  }
}

function textsOf(state: object): ReadonlyMap<string, string> {
  return new Map([...allFieldsOf(state)].map(([name, value]) => [name, textOfState(value)]))
}
