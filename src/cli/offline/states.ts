// The states on disk in a stopped node's directory. A LevelState has the library's own format, so it can be read without
// the application. Any other state can only be listed.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { ALL_KEYS } from '../../abstract-level/keys.js'
import { UNRELATED_FILE } from '../../abstract-level/state/level-databases.js'
import type { LogIndex } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { damagedError, isCorruption, StateCorruption } from '../../node/states-on-disk/disk-errors.js'
import { DiskState } from '../../node/states-on-disk/disk-state.js'
import { DiskStates } from '../../node/states-on-disk/disk-states.js'
import { diskOfParts } from '../../node/states-on-disk/find-disks.js'
import { checkStates } from '../../node/recovery/stored-states.js'
import { DISK_RULES } from '../../node/rules/disk-rules.js'
import { directoryBytes } from '../../stores/files/space.js'
import { hasCode } from '../../base/values.js'
import type { Terminal } from '../terminal.js'
import { LevelCopy } from './level-copy.js'
import { asDamage, snapshotOf, type StoppedNode } from './stopped-node.js'

const LEVEL_STATE_FILE = /^(db-\d+|current-db|next-db)$/

export interface StoredState {
  /** The name of its part. That of a nested part is a path, such as `shop/orders`. */
  readonly name: string
  readonly isLevel: boolean
  readonly sizeBytes: number
}

export interface StateSummary extends StoredState {
  /** The index of its last commit; null if it is damaged or not a LevelState. */
  readonly index: LogIndex | null
}

/** Lists the states in a node's directory. An empty folder counts, because its state may be kept elsewhere. */
export async function statesIn(directory: string): Promise<readonly StoredState[]> {
  const root = join(directory, 'states')
  const below = async (path: readonly string[]): Promise<StoredState[]> => {
    const states: StoredState[] = []
    for (const name of (await contentsOf(join(root, ...path))) ?? []) {
      const folder = join(root, ...path, name)
      const names = await contentsOf(folder)
      if (names === null) continue
      const isLevel = names.length > 0 && names.every((each) => LEVEL_STATE_FILE.test(each))
      const nested = isLevel ? [] : await below([...path, name])
      // The folder of a combined part holds nothing but the folders of its own parts.
      const partCount = new Set(nested.map((each) => each.name.split('/')[path.length + 1])).size
      if (partCount === names.length && nested.some((each) => each.isLevel)) states.push(...nested)
      else states.push({ name: [...path, name].join('/'), isLevel, sizeBytes: await directoryBytes(folder) })
    }
    return states
  }
  return await below([])
}

export function stateLine({ name, isLevel, index, sizeBytes }: StateSummary): string {
  if (!isLevel && sizeBytes === 0) {
    return `state '${name}': an empty folder, so its data is lost, unless its \`disk\` stores it elsewhere`
  }
  if (!isLevel) return `state '${name}': ${sizeBytes} bytes, not checked: only its application can read it`
  return `state '${name}': a LevelState, ${index === null ? 'damaged' : `up to entry ${index}`}, ${sizeBytes} bytes`
}

/**
 * Opens a copy of a LevelState, as a node would open the original. Without a `log`, the state may belong to any.
 * @throws RaftError
 */
export async function withState<T>(
  { log, logStore }: Pick<StoppedNode, 'logStore'> & Partial<Pick<StoppedNode, 'log'>>,
  name: string,
  use: (opened: { readonly copy: LevelCopy; readonly disks: DiskStates }) => Promise<T>,
  copy: LevelCopy = new LevelCopy(),
): Promise<T> {
  const rules = log === undefined ? { ...DISK_RULES, isOwnReceipt: () => true } : DISK_RULES
  const disks = new DiskStates(new Map([[name, new DiskState(copy.state, copy)]]), rules)
  try {
    await disks.open({ storeId: log?.identity?.storeId ?? null, folders: logStore.stateFolders })
    return await use({ copy, disks }).catch((error: unknown) => {
      throw !isRaftError(error) && isCorruption(error) ? damagedError(name, error) : error
    })
  } finally {
    await disks.close()
  }
}

/** Reads every record of every LevelState, and checks that each state fits the log and the snapshot. */
export async function verifyStates(
  node: StoppedNode,
  terminal: Terminal,
): Promise<{ readonly states: readonly StateSummary[]; readonly problems: readonly string[] }> {
  const stored = await statesIn(node.directory)
  const snapshot = await snapshotOf(node).catch(asDamage)
  const omitted = isRaftError(snapshot) ? [] : (snapshot?.omitted ?? [])
  const problems = omitted
    .filter((name) => !stored.some((state) => `${name}/`.startsWith(`${state.name}/`)))
    .map((name) => new StateCorruption(name, 'has lost its folder').message)
  const states: StateSummary[] = []
  for (const state of stored) {
    const { name, isLevel } = state
    terminal.begin(`checking the files of the state '${name}'`)
    const verify = async ({ copy, disks }: { copy: LevelCopy; disks: DiskStates }): Promise<LogIndex> => {
      if (!isRaftError(snapshot)) {
        const meta = snapshot?.stored.meta ?? null
        if (omitted.includes(name)) disks.require([name], meta?.lastIncludedIndex ?? 0)
        checkStates(disks, node.log, meta)
      }
      terminal.begin(`reading the state '${name}'`, { unit: 'records' })
      const view = copy.store.view(ALL_KEYS)
      try {
        for await (const page of view.pages(ALL_KEYS)) terminal.advance(page.length)
      } finally {
        view.close()
      }
      return disks.index
    }
    const onError = (error: unknown): null => {
      // RAFT_IDENTITY means that the state belongs to another log or part.
      problems.push((isRaftError(error, 'RAFT_IDENTITY') ? error : asDamage(error)).message)
      return null
    }
    const copy = new LevelCopy({ verifiesTables: true })
    states.push({ ...state, index: isLevel ? await withState(node, name, verify, copy).catch(onError) : null })
  }
  return { states, problems }
}

/** Returns a state machine through which `recoverCluster` checks copies of these LevelStates. It can't run. */
export function standInFor(names: readonly string[]): AnyStateMachine {
  const named = names.map((name) => {
    const copy = new LevelCopy()
    return [name, new DiskState(copy.state, copy)] as const
  })
  const unsupported = (): never => {
    throw new Error('a stand-in for a state machine was run')
  }
  return { apply: unsupported, snapshot: unsupported, restore: unsupported, disk: diskOfParts(named) }
}

/** Resolves to null if the path isn't a folder. */
async function contentsOf(folder: string): Promise<readonly string[] | null> {
  try {
    const entries = await readdir(folder, { withFileTypes: true })
    // A part's name may begin with a dot.
    const related = entries.filter(
      (each) => !UNRELATED_FILE.test(each.name) || (each.isDirectory() && each.name.startsWith('.')),
    )
    return related.map(({ name }) => name).sort()
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR')) return null
    throw error
  }
}
