// hashicorp/raft, with the load in the leader's process, like ours. The first member bootstraps the cluster and leads it.
import { freePorts } from '../../../test/support/free-addresses.js'
import { goProgram, measureIn } from './go-programs.js'
import { startPrograms } from './program-group.js'
import { NODES, type SystemOptions, type System } from './system.js'

export function startHashicorp(
  store: 'boltdb' | 'wal' | 'memory',
  place: SystemOptions,
  extraArgs: readonly string[] = [],
): Promise<System> {
  return startPrograms(place, async (group) => {
    const addresses = (await freePorts(NODES)).map((port) => `127.0.0.1:${port}`).join(',')
    const start = (id: number) => {
      const flags = { id, addresses, store, directory: group.directory(`member-${id}`) }
      return group.start({
        command: goProgram('hashicorp-raft'),
        args: [...Object.entries(flags).map(([name, value]) => `-${name}=${value}`), ...extraArgs],
      })
    }
    // The others must listen before the first member contacts them.
    await Promise.all([1, 2].map((id) => start(id).nextLine()))
    const leader = start(0)
    await leader.nextLine()
    return { measure: measureIn(leader) }
  })
}
