// Runs etcd with its defaults, and drives it through its own client.
import { freePorts } from '../../../test/support/free-addresses.js'
import { goProgram, measureIn } from './go-programs.js'
import type { Program } from './program.js'
import { type ProgramGroup, startPrograms } from './program-group.js'
import { KEYS, NODES, type SystemOptions, type System } from './system.js'

export function startEtcd(place: SystemOptions): Promise<System> {
  return startPrograms(place, async (group) => {
    const load = await startEtcdPrograms(group, [`-keys=${KEYS}`])
    return { measure: measureIn(load) }
  })
}

/** Starts the etcd members and their load client, and resolves with the client. */
export async function startEtcdPrograms(group: ProgramGroup, clientArgs: readonly string[]): Promise<Program> {
  const urls = (await freePorts(2 * NODES)).map((port) => `http://127.0.0.1:${port}`)
  const peers = urls.slice(0, NODES)
  const clients = urls.slice(NODES)
  const cluster = peers.map((url, position) => `member-${position}=${url}`).join(',')
  const members = peers.map((peer, position) => {
    const name = `member-${position}`
    const flags = { name, peer, client: clients[position] ?? '', cluster, directory: group.directory(name) }
    const args = Object.entries(flags).map(([flag, value]) => `-${flag}=${value}`)
    return group.start({ command: goProgram('etcd-member'), args })
  })
  await Promise.all(members.map((member) => member.nextLine()))
  const args = [`-endpoints=${clients.join(',')}`, ...clientArgs]
  const load = group.start({ command: goProgram('etcd-load'), args, isLoad: true })
  await load.nextLine()
  return load
}
