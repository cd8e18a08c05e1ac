// Starts the clusters that `bench:peers --regions` compares. Each is three processes, whose peers reach them only
// through the cluster's relays.
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../../test/support/free-addresses.js'
import type { RegionProcessOptions, RegionRequest, Timings } from '../../cluster/region-process.js'
import { goProgram } from '../go-programs.js'
import type { ProgramGroup } from '../program-group.js'
import { type Relays, startRelays } from './links.js'
import { MEMBERS, type MemberName } from './round-trips.js'

export type RegionSystemName = RegionProcessOptions['layer'] | 'etcd'

export interface RegionSystem {
  readonly name: RegionSystemName
  readonly relays: Relays
  /** Only one request may be in progress. */
  ask<Reply>(member: MemberName, request: RegionRequest): Promise<Reply>
}

interface Started {
  readonly relays: Relays
  /** Resolves with the line of the reply. */
  readonly request: (position: number, request: RegionRequest) => Promise<string>
}

const PROCESS = fileURLToPath(new URL('../../cluster/region-process.js', import.meta.url))
/** Long enough not to occur in a handshake by accident, where the relays search for them. */
const IDS = MEMBERS.map((member) => `region-${member}`)

export async function startRegionSystem(
  name: RegionSystemName,
  group: ProgramGroup,
  timings: Timings,
): Promise<RegionSystem> {
  const { relays, request } = await (name === 'etcd' ? startEtcd(group, timings) : startOurs(name, group, timings))
  return {
    name,
    relays,
    ask: async <Reply>(member: MemberName, asked: RegionRequest) =>
      JSON.parse(await group.during(request(MEMBERS.indexOf(member), asked))) as Reply,
  }
}

async function startOurs(
  layer: RegionProcessOptions['layer'],
  group: ProgramGroup,
  timings: Timings,
): Promise<Started> {
  const ports = await freePorts(IDS.length)
  const linked = ports.map((port, at) => ({ port, marker: IDS[at] }))
  const relays = await startRelays(group, linked)
  const members = Object.fromEntries(IDS.map((id, at) => [id, relays.addresses[at] ?? '']))
  const programs = IDS.map((id, at) => {
    const place = { listen: `127.0.0.1:${ports[at]}`, directory: group.directory(`${layer}-${id}`) }
    const options: RegionProcessOptions = { layer, id, members, timings, ...place }
    return group.start({ command: process.execPath, args: [PROCESS, JSON.stringify(options)] })
  })
  await Promise.all(programs.map((program) => program.nextLine()))
  return { relays, request: async (at, request) => (await programs[at]?.request(JSON.stringify(request))) ?? '' }
}

async function startEtcd(group: ProgramGroup, timings: Timings): Promise<Started> {
  const ports = await freePorts(IDS.length)
  const clients = (await freePorts(IDS.length)).map((port) => `http://127.0.0.1:${port}`)
  // The relays need no markers: a member sends its advertised URL in the header X-PeerURLs.
  const linked = ports.map((port) => ({ port }))
  const relays = await startRelays(group, linked)
  const advertised = relays.addresses.map((address) => `http://${address}`)
  const members = IDS.map((name, at) => {
    const flags = {
      name,
      peer: `http://127.0.0.1:${ports[at]}`,
      advertise: advertised[at],
      client: clients[at],
      cluster: IDS.map((id, position) => `${id}=${advertised[position]}`).join(','),
      directory: group.directory(`etcd-${name}`),
      'election-ms': timings.electionTimeoutMs,
      'heartbeat-ms': timings.heartbeatIntervalMs,
    }
    const args = Object.entries(flags).map(([flag, value]) => `-${flag}=${value}`)
    return group.start({ command: goProgram('etcd-member'), args })
  })
  await Promise.all(members.map((member) => member.nextLine()))
  const client = group.start({ command: goProgram('etcd-regions'), args: clients, isLoad: true })
  await client.nextLine()
  return { relays, request: (member, request) => client.request(JSON.stringify({ ...request, member })) }
}
