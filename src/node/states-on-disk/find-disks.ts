// Finds the states on disk in a state machine. A combined state machine lists its parts' states in its own `disk`, so a
// wrapper only has to pass on that property.
import { RaftError } from '../../base/errors.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type { SnapshotData, StateMachine } from '../../interfaces/state-machine.js'
import { refuse } from '../../base/option-checks.js'
import { DiskState } from './disk-state.js'

type Machine = StateMachine<unknown, unknown, SnapshotData>

/** States on disk by name. The name of a nested part is its path, such as `shop/orders`. */
export type NamedDiskStates = ReadonlyMap<string, DiskState>

/** The name for a state on disk that isn't part of a combined state machine. */
const MAIN = 'main'
/**
 * The key under which a combined `disk` lists its states. Registered globally, so that other copies of the library find
 * it.
 */
const STATES: unique symbol = Symbol.for('helios-raft/disk-states')
const METHODS = ['open', 'commit', 'close'] as const

interface Found {
  /** The state machine to use instead of the original, which is wrapped if it has a `disk`. */
  readonly machine: Machine
  readonly states: NamedDiskStates
}

/**
 * Wraps a state machine that has a `disk`, and lists the states on disk in it.
 * @param name - its name, if it is a part of a combined state machine
 * @throws RaftError RAFT_INVALID_OPTION if its `disk` is incomplete
 */
export function findDisks(machine: Machine, name?: string): Found {
  const { disk } = machine
  const nested = (disk as { readonly [STATES]?: NamedDiskStates } | null | undefined)?.[STATES]
  if (nested !== undefined) {
    const prefix = name === undefined ? '' : `${name}/`
    return { machine, states: new Map([...nested].map(([path, state]) => [prefix + path, state])) }
  }
  if (!isStateDisk(disk, name === undefined ? 'stateMachine' : `the part '${name}'`)) {
    return { machine, states: new Map() }
  }
  const state = new DiskState(machine, disk)
  return { machine: state, states: new Map([[name ?? MAIN, state]]) }
}

/** Returns the `disk` of a combined state machine. @throws RaftError RAFT_INVALID_OPTION if the names can't be folders */
export function diskOfParts(named: readonly (readonly [string, DiskState])[]): StateDisk {
  checkFolderNames(named.map(([name]) => name))
  const unsupported = (): never => {
    const text =
      'the parts of a combined state machine commit separately: pass its `disk` on unchanged, or wrap the disk of a part'
    throw new RaftError('RAFT_INVALID_OPTION', text)
  }
  // The list of states is not enumerable, so that `{ ...disk }` doesn't copy it. Such a copy then fails to open,
  // instead of having its overridden methods silently ignored.
  return Object.defineProperty({ open: unsupported, commit: unsupported, close() {} }, STATES, {
    value: new Map(named),
  })
}

/**
 * Whether `disk` implements `StateDisk`. A program may use a `disk` property for something else, such as a path,
 * so only an object literal with some of the required methods is reported as a mistake.
 */
function isStateDisk(disk: unknown, owner: string): disk is StateDisk {
  if (typeof disk !== 'object' || disk === null) return false
  const missing = METHODS.filter((method) => typeof (disk as Partial<StateDisk>)[method] !== 'function')
  if (missing.length === 1 && Object.getPrototypeOf(disk) === Object.prototype) {
    refuse(`the disk of ${owner} has no method '${missing[0]}': give an object with ${METHODS.join(', ')}`)
  }
  return missing.length === 0
}

/** Checks that the state names give distinct folders, even on file systems that ignore case and trailing dots. */
function checkFolderNames(names: readonly string[]): void {
  const seen = new Map<string, string>()
  for (const name of names) {
    // Only an adopted part, whose folder isn't named after it, can collide in this way.
    if (names.filter((other) => `${other}/`.startsWith(`${name}/`)).length > 1) {
      refuse(`the adopted part keeps its state in the folder '${name}': give the other part of that name a new one`)
    }
    if (/\.(\/|$)/.test(name)) {
      refuse(`'${name}' can't name a part with a disk, because it names a folder too: don't end it with a dot`)
    }
    const [top = ''] = name.split('/')
    const other = seen.get(top.toLowerCase()) ?? top
    if (other !== top) {
      refuse(
        `the parts '${other}' and '${top}' have disks, and would share a folder: use names that differ in more than case`,
      )
    }
    seen.set(top.toLowerCase(), top)
  }
}
