// Runs a LevelState on real LevelDB without a node, so that a test can decide when to commit, and can delay proposals
// and read barriers.
import { type CallOptions, RaftError } from 'helios-raft'
import { LevelState, ReplicatedLevel, type ReplicatedLevelOptions } from 'helios-raft/abstract-level'
import { onTestFinished } from 'vitest'
import { withPrefix } from '../../src/abstract-level/keys.js'
import { LEVEL_LIMITS } from '../../src/abstract-level/limits.js'
import { storeOfState } from '../../src/abstract-level/state/level-state.js'
import { tickCommand } from '../../src/abstract-level/write-command.js'
import { orderedProposers } from '../../src/node/layer-access.js'
import { tempDirectory } from './temp-directory.js'

export class Driver<State extends LevelState<any, any> = LevelState> {
  index = 0
  /** The log time. It is far ahead of the wall clock, so that no read waits for a tick. */
  now = 4e12
  commandBytes = 1024 * 1024
  /** Whether databases may rely on the order of concurrent proposals, as with a session. */
  keepsOrder = false
  proposals = 0
  barriers = 0
  readonly corruptions: unknown[] = []
  beforeProposal: (options?: CallOptions) => unknown = () => undefined
  beforeBarrier: (consistency: string) => unknown = () => undefined
  readonly state: State
  readonly folder: string

  private constructor(state: State, folder: string) {
    this.state = state
    this.folder = folder
  }

  static async open<State extends LevelState<any, any> = LevelState>(
    state = new LevelState() as State,
    folder = tempDirectory(),
  ): Promise<Driver<State>> {
    const driver = new Driver(state, folder)
    onTestFinished(() => state.disk.close())
    await driver.reopen()
    return driver
  }

  async reopen(): Promise<readonly Uint8Array[]> {
    await this.state.disk.close()
    return this.state.disk.open({ folder: this.folder, reportCorruption: (error) => this.corruptions.push(error) })
  }

  apply(command: unknown): unknown {
    this.state.beforePropose(command, { version: 1 })
    return this.state.apply(command, { index: ++this.index, term: 1, timestamp: this.now })
  }

  /** Applies one step of the work that is due, and moves the state to format 2. Resolves with whether more is due. */
  async tick(merges = true): Promise<boolean> {
    return (await this.apply(tickCommand(merges))) as boolean
  }

  async drain(): Promise<void> {
    while (await this.tick());
  }

  /** Returns the first two characters of each system key, besides those of the catalog. */
  async systemKeys(): Promise<string[]> {
    const view = storeOfState.get(this.state)!.view()
    const keys: string[] = []
    for await (const page of view.pages(withPrefix('\0'))) keys.push(...page.map(([key]) => key[1]!))
    view.close()
    return keys.filter((table) => table !== 'c')
  }

  async commit(keepAfter = 0): Promise<void> {
    await this.state.disk.commit({ index: ++this.index, receipt: Uint8Array.of(this.index % 256), keepAfter })
  }

  /** Restores a snapshot of `other`, as a follower does. */
  async restoreFrom(other: Driver<any>): Promise<void> {
    await this.state.restore(other.state.snapshot())
    this.index = Math.max(this.index, other.index)
    await this.commit()
  }

  level<K = string, V = string>(name = 'db', options: ReplicatedLevelOptions<K, V> = {}): ReplicatedLevel<K, V> {
    const read = async (_: unknown, { consistency }: { consistency: string }) => {
      this.barriers += 1
      await this.beforeBarrier(consistency)
    }
    const propose = async (command: { $level: Uint8Array }, callOptions?: CallOptions) => {
      if (command.$level.length > this.commandBytes) throw new RaftError('RAFT_TOO_LARGE', 'too large')
      this.proposals += 1
      await this.beforeProposal(callOptions)
      return this.apply(command)
    }
    if (this.keepsOrder) orderedProposers.add(propose)
    return new ReplicatedLevel<K, V>({ node: { read } as never, machine: this.state, propose }, name, options)
  }
}

/** Changes a limit until the test ends. */
export function lower(limit: keyof typeof LEVEL_LIMITS, value: number): void {
  const before = { ...LEVEL_LIMITS }
  Object.assign(LEVEL_LIMITS, { [limit]: value })
  onTestFinished(() => void Object.assign(LEVEL_LIMITS, before))
}

/** Opens a state in format 2, whose log entries hold 1 KiB and whose steps are three keys. */
export async function smallDriver(state?: LevelState<any, any>): Promise<Driver> {
  lower('stepKeys', 3)
  lower('groupBytes', 600)
  const driver = await Driver.open(state)
  driver.commandBytes = 1024
  await driver.tick()
  return driver
}

export function gate(): { opened: Promise<void>; open: () => void } {
  let open!: () => void
  return { opened: new Promise<void>((resolve) => (open = resolve)), open }
}

export const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
