// Keeps a state's own commands out of the log while a member's program lacks them. A `LevelState` gains such commands
// with its first `execute`. Its version can't express that: programs that have always had an `execute` are at version 1
// too, and would stop if the cluster's version rose.
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'

export class OwnCommands {
  /** Returns the other members whose state of this name is known to have no commands. Set once the node runs. */
  membersWithout: (name: string) => readonly NodeId[] = () => []
  /** For each state that has declared it, whether it has commands in this program. */
  readonly #declared = new Map<string, boolean>()

  /** Records whether a state has commands in this program. Returns the check to run before one is proposed. */
  declare(name: string, hasCommands: boolean): () => void {
    this.#declared.set(name, hasCommands)
    return () => this.#check(name)
  }

  /** Returns the sorted names of the states that have commands in this program, or of those that have none. */
  names(hasCommands: boolean): readonly string[] {
    return [...this.#declared].flatMap(([name, has]) => (has === hasCommands ? name : [])).sort()
  }

  /** @throws RaftError RAFT_VERSION, retryable, if a member couldn't apply a command of this state */
  #check(name: string): void {
    const members = this.membersWithout(name).map((id) => `'${id}'`)
    if (members.length === 0) return
    throw new RaftError(
      'RAFT_VERSION',
      `the LevelState has no \`execute\` on ${members.join(', ')} yet, and this command would stop ${members.length === 1 ? 'it' : 'them'}: ` +
        'deploy this program to all members, then try again',
      { retryable: true },
    )
  }
}
