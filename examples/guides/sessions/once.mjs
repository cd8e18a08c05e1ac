// Retries a command of a session under the same sequence number, so that it is applied only once.
import { setTimeout as sleep } from 'node:timers/promises'
import { isRaftError } from 'helios-raft'

/** Retries until the command is answered or `signal` aborts. The session must send only one command at a time. */
export async function proposeOnce(session, command, { sequence, signal } = {}) {
  for (let number = sequence, overloads = 0; ;) {
    try {
      return await session.propose(command, { sequence: number, signal })
    } catch (error) {
      if (!isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_NO_LEADER', 'RAFT_OVERLOADED', 'RAFT_VERSION')) throw error
      // An overload that lasts for minutes may need an `acknowledge`, as its message says.
      if (error.code === 'RAFT_OVERLOADED' && ++overloads > 2_400) throw error
      number = error.sequence
      await sleep(50)
    }
  }
}
