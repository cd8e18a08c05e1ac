// Runs a LevelState on real LevelDB without a node, so that a test can decide when to commit, and can delay proposals
// and read barriers.
import { RaftError } from 'helios-raft'
import { LevelState, ReplicatedLevel, type ReplicatedLevelOptions } from 'helios-raft/abstract-level'
import { onTestFinished } from 'vitest'
import { tempDirectory } from './temp-directory.js'

export class Driver<State extends LevelState<any, any> = LevelState> {
  index = 0
  commandBytes = 1024 * 1024
  proposals = 0
  barriers = 0
  readonly corruptions: unknown[] = []
  beforeProposal: () => unknown = () => undefined
  beforeBarrier: () => unknown = () => undefined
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
    return this.state.apply(command, { index: ++this.index, term: 1, timestamp: 0 })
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
    const read = async () => {
      this.barriers += 1
      await this.beforeBarrier()
    }
    const propose = async (command: { $level: Uint8Array }) => {
      if (command.$level.length > this.commandBytes) throw new RaftError('RAFT_TOO_LARGE', 'too large')
      this.proposals += 1
      await this.beforeProposal()
      return this.apply(command)
    }
    return new ReplicatedLevel<K, V>({ node: { read } as never, machine: this.state, propose }, name, options)
  }
}

export function gate(): { opened: Promise<void>; open: () => void } {
  let open!: () => void
  return { opened: new Promise<void>((resolve) => (open = resolve)), open }
}

export const turn = (): Promise<void> => new Promise(setImmediate)
