// Quarantines a folder with a corrupt log or snapshot; the process then rejoins as if it had lost its disk (H88).
// Nothing is ever deleted. A process with a quarantined folder never bootstraps a cluster, because if every member's
// folder were corrupt, the new cluster would be empty. Nor does a process bootstrap after the operator has set aside
// its folder to abandon one of two conflicting clusters (H49). Such a folder is never set aside automatically, because
// the other cluster may be the outdated one.
import { basename, dirname, join } from 'node:path'
import { RaftError, textOf } from '../../base/errors.js'
import type { AnyRaftNode, RaftNodeOptions } from '../../node/raft-node.js'
import type { Logger } from '../../interfaces/logger.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import { SELF_REPAIR, type SelfRepair } from '../../node/layer-access.js'
import { fileFailure } from '../../stores/files/directory.js'
import { type Folders, systemFolders } from './folders.js'

const MARK = '.damaged-'
const ABANDONED_MARK = '.abandoned-'

/** The node options that determine how the node joins or bootstraps its cluster. */
export type MembershipOptions = Partial<RaftNodeOptions> & { readonly [SELF_REPAIR]?: Partial<SelfRepair> }

/**
 * The paths of data folders that were set aside: `aside` for corruption, `abandoned` for an abandoned cluster. Null if
 * there is none.
 */
interface SetAside {
  readonly aside: string | null
  readonly abandoned: string | null
}

/** The data folder of one process, and its quarantined predecessor, if any. */
export class Quarantine {
  readonly folder: string
  /** The quarantined folder that existed when this start began, or null. */
  readonly #aside: string | null
  /**
   * The folder that the operator had set aside to abandon a cluster, if it existed when this start began; otherwise
   * null.
   */
  readonly #abandoned: string | null
  readonly #folders: Folders

  private constructor(folder: string, { aside, abandoned }: SetAside, folders: Folders) {
    this.folder = folder
    this.#folders = folders
    this.#aside = aside
    this.#abandoned = abandoned
  }

  /** @param folder - an absolute path, which need not exist. @throws RaftError RAFT_STORAGE */
  static async of(folder: string, folders: Folders = systemFolders): Promise<Quarantine> {
    return new Quarantine(folder, await findSetAside(folder, folders), folders)
  }

  /**
   * Returns whether another process has quarantined the folder since this start began, which makes the options computed
   * earlier stale.
   * @throws RaftError RAFT_STORAGE
   */
  async hasChanged(): Promise<boolean> {
    const { aside, abandoned } = await findSetAside(this.folder, this.#folders)
    return aside !== this.#aside || abandoned !== this.#abandoned
  }

  /**
   * Returns the node's membership options. If a data folder has been set aside, the `bootstrap` member list
   * is removed, so that the node can't start a new cluster; the members' addresses are kept.
   */
  adjustMembership(membership: MembershipOptions): MembershipOptions {
    const rejoinSteps = `rename '${this.folder}' to '${this.folder}${ABANDONED_MARK}1' and start it again`
    const selfRepair = {
      ...membership,
      [SELF_REPAIR]: {
        ...membership[SELF_REPAIR],
        checksLog: membership.join !== undefined,
        hasLostData: this.#aside !== null,
        rejoinSteps,
      },
    }
    const { bootstrap, ...rest } = selfRepair
    if ((this.#aside ?? this.#abandoned) === null || bootstrap === undefined) return selfRepair
    const listed = Object.fromEntries(bootstrap.map(({ id, address }) => [id, address]))
    return { ...rest, addresses: { ...listed, ...membership.addresses } }
  }

  /**
   * Logs what a process that starts empty is waiting for. Call it after the node has started.
   * @throws RaftError RAFT_CORRUPTION, after stopping the node, if there is no peer to join
   */
  async afterStart(node: AnyRaftNode, membership: MembershipOptions, logger: Logger): Promise<void> {
    if (node.status().configuration.members.length > 0) return
    if (this.#abandoned !== null) {
      logger.warn(
        { node: node.id },
        `The second cluster that this process had created is in '${this.#abandoned}'. It starts empty, creates no cluster, and joins the older ` +
          'one when a member dials it, or through join. To start an empty cluster instead, move that folder elsewhere',
      )
    }
    if (this.#aside === null) return
    const folder = `'${this.folder}'`
    const aside = `'${this.#aside}'`
    if (membership.join === undefined) {
      await node.stop()
      const text = `${aside} was set aside as damaged, and this process knows no other that has its data`
      const advice =
        'Give it join, or restore a backup with helios-raft restore. To start an empty cluster, move that folder elsewhere'
      throw new RaftError('RAFT_CORRUPTION', `${text}. ${advice}.`)
    }
    logger.warn(
      { node: node.id },
      `The damaged data of this process is in ${aside}. It starts empty, creates no cluster, and waits until a majority of the ` +
        `others admits it: with such a majority nothing needs to be done. To go back, stop it and move that folder back to ${folder}. If that majority is lost, use ` +
        'helios-raft recover on a process whose log is intact, or helios-raft restore on a backup',
    )
  }

  /**
   * Durably renames the folder after a start has failed with `damage`.
   * @throws `damage` if there is no peer to join, RAFT_CORRUPTION if a folder is already quarantined or this one can't
   * be renamed, RAFT_LOCKED if another process now holds the folder, RAFT_STORAGE
   */
  async setAside(damage: RaftError, membership: MembershipOptions): Promise<string> {
    if (membership.join === undefined) throw damage
    try {
      // The failed start released the folder's lock, and another process may have acquired it since.
      return await this.#folders.holding(this.folder, () => this.#rename(damage))
    } catch (error) {
      throw fileFailure(`The damaged folder '${this.folder}' can't be set aside`, error)
    }
  }

  async #rename(damage: RaftError): Promise<string> {
    const { aside: earlier } = await findSetAside(this.folder, this.#folders)
    if (earlier !== null) throw damagedAgainError(damage, { folder: this.folder, aside: earlier })
    const aside = `${this.folder}${MARK}1`
    try {
      await this.#folders.rename(this.folder, aside)
    } catch (error) {
      const text = `'${this.folder}' is damaged, and can't be renamed to '${aside}' (${textOf(error)})`
      throw new RaftError('RAFT_CORRUPTION', `${text}: ${damage.message}`, { cause: damage })
    }
    return aside
  }
}

/**
 * Returns a function that reports whether `machine` has restored a snapshot so far. A failed restore leaves the machine
 * unchanged.
 */
export function watchRestore(machine: Pick<StateMachine<unknown, unknown>, 'restore'>): () => boolean {
  const restore = machine.restore.bind(machine)
  let wasRestored = false
  machine.restore = async (chunks, meta) => {
    await restore(chunks, meta)
    wasRestored = true
  }
  return () => wasRestored
}

/**
 * Returns the error that asks for a restart, because the application's state machines have already restored a snapshot
 * from the corrupt folder. The log from the peers can't be applied on top of that state.
 */
export function restartRequiredError(damage: RaftError, aside: string): RaftError {
  const text = `The damaged folder was set aside as '${aside}', but the states of this process hold its snapshot already`
  return new RaftError('RAFT_CORRUPTION', `${text}. Start the process again: it then gets its data from the others.`, {
    cause: damage,
  })
}

async function findSetAside(folder: string, folders: Folders): Promise<SetAside> {
  const parent = dirname(folder)
  try {
    const names = await folders.namesIn(parent)
    const find = (mark: string): string | null => {
      const name = names.find((each) => each.startsWith(basename(folder) + mark))
      return name === undefined ? null : join(parent, name)
    }
    return { aside: find(MARK), abandoned: find(ABANDONED_MARK) }
  } catch (error) {
    throw fileFailure(`The directory '${parent}' can't be read`, error)
  }
}

/**
 * Returns the error for a second corruption. Only one folder is quarantined at a time, so that a machine with a bad
 * disk or bad memory neither fills its disk nor loops forever.
 */
function damagedAgainError(
  damage: RaftError,
  { folder, aside }: { readonly folder: string; readonly aside: string },
): RaftError {
  const text = `'${folder}' is damaged, and '${aside}' was set aside as damaged before`
  const advice = `Check the disk and the memory of this machine, then move '${aside}' elsewhere and start again: the process then gets its data from the others`
  return new RaftError('RAFT_CORRUPTION', `${text}. ${advice}.`, { cause: damage })
}
