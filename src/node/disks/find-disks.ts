// Finds the states on disk in a state machine. A combined one lists those of its parts in its own `disk`, so that a
// wrapper around it needs to pass on only that member.
import { RaftError } from '../../errors.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type { SnapshotData, StateMachine } from '../../interfaces/state-machine.js'
import { refuse } from '../../option-checks.js'
import { DiskState } from './disk-state.js'

type Machine = StateMachine<unknown, unknown, SnapshotData>

/** States on disk by name. The name of a nested part is its path, such as `shop/orders`. */
export type NamedDiskStates = ReadonlyMap<string, DiskState>

/** The name of a state machine that isn't part of a combined one. */
const MAIN = 'main'
/** A registered symbol, because the parts may have been combined by another copy of the library. */
const STATES: unique symbol = Symbol.for('helios-raft/disk-states')
const METHODS = ['open', 'commit', 'close'] as const

interface Found {
  /** What to call in place of the given state machine. */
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
  if (!isStateDisk(disk, name === undefined ? 'stateMachine' : `the part '${name}'`))
    return { machine, states: new Map() }
  const state = new DiskState(machine, disk)
  return { machine: state, states: new Map([[name ?? MAIN, state]]) }
}

/** Returns the `disk` of a combined state machine. @throws RaftError RAFT_INVALID_OPTION if the names can't be folders */
export function diskOfParts(states: NamedDiskStates): StateDisk {
  checkFolderNames([...states.keys()])
  const unsupported = (): never => {
    const text =
      'the parts of a combined state machine commit separately: pass its `disk` on unchanged, or wrap the disk of a part'
    throw new RaftError('RAFT_INVALID_OPTION', text)
  }
  // Not enumerable, so that a modified copy fails to open rather than having its methods ignored.
  return Object.defineProperty({ open: unsupported, commit: unsupported, close() {} }, STATES, { value: states })
}

/**
 * Whether `disk` implements the contract. Older programs may use that name for something else, such as a path or a
 * database, so only an object literal with part of the contract counts as a mistake.
 */
function isStateDisk(disk: unknown, owner: string): disk is StateDisk {
  if (typeof disk !== 'object' || disk === null) return false
  const missing = METHODS.filter((method) => typeof (disk as Partial<StateDisk>)[method] !== 'function')
  if (missing.length === 1 && Object.getPrototypeOf(disk) === Object.prototype)
    refuse(`the disk of ${owner} has no method '${missing[0]}': give an object with ${METHODS.join(', ')}`)
  return missing.length === 0
}

/** Each name becomes a folder, on file systems that may ignore case and trailing dots. */
function checkFolderNames(names: readonly string[]): void {
  const seen = new Map<string, string>()
  for (const name of names) {
    if (/\.(\/|$)/.test(name))
      refuse(`'${name}' can't name a part with a disk, because it names a folder too: don't end it with a dot`)
    const [top = ''] = name.split('/')
    const other = seen.get(top.toLowerCase()) ?? top
    if (other !== top)
      refuse(
        `the parts '${other}' and '${top}' have disks, and would share a folder: use names that differ in more than case`,
      )
    seen.set(top.toLowerCase(), top)
  }
}
