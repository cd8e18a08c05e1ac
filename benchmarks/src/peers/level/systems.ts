// The systems that `bench:peers --level` compares, each started with all keys loaded, and the workloads for each
// system.
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../../../test/support/free-addresses.js'
import { type LevelLoad, VALUE_BYTES } from '../../cluster/level-load.js'
import type { LevelProcessOptions, LevelRequest } from '../../cluster/level-process.js'
import { readUsage, usagePerOperation } from '../../measure/processes.js'
import { startEtcdPrograms } from '../etcd.js'
import type { Program } from '../program.js'
import { type ProgramGroup, startPrograms } from '../program-group.js'
import { pollUntil } from '../server-info.js'
import { type Measurement, NODES, type System, type SystemOptions } from '../system.js'

export type LevelSystemName = 'helios-raft' | 'etcd' | 'classic-level'

export interface LevelWorkload extends LevelLoad {
  readonly system: LevelSystemName
  /** Whether the callers are in a follower's process. */
  readonly isOnFollower: boolean
}

export interface LevelMeasurement extends Measurement {
  /** Processor time per operation of the client, if the client runs in a separate process. */
  readonly clientCpuUs?: number | null
}

export type LevelSystem = System<LevelWorkload, LevelMeasurement>
type Place = SystemOptions & { readonly keys: number }

const PROCESS = fileURLToPath(new URL('../../cluster/level-process.js', import.meta.url))

/** The workloads of `bench:peers --level`, in the order of the report. */
export const LEVEL_WORKLOADS: readonly LevelWorkload[] = (['put', 'get', 'range'] as const).flatMap((operation) =>
  [1, 64].flatMap((callers): LevelWorkload[] => {
    const plain = { operation, callers, isSeparate: false, isOnFollower: false }
    const ours = (callers === 1 ? [false] : [false, true]).flatMap((isSeparate) =>
      [false, true].map(
        (isOnFollower): LevelWorkload => ({ ...plain, system: 'helios-raft', isSeparate, isOnFollower }),
      ),
    )
    return [{ ...plain, system: 'etcd' }, ...ours, { ...plain, system: 'classic-level' }]
  }),
)

export function startLevelSystem(name: LevelSystemName, place: Place): Promise<LevelSystem> {
  const begin = { 'helios-raft': startReplicated, etcd: startEtcd, 'classic-level': startClassic }[name]
  return startPrograms(place, (group) => begin(group, place.keys))
}

async function startReplicated(group: ProgramGroup, keys: number): Promise<Pick<LevelSystem, 'measure'>> {
  const members = Object.fromEntries(
    (await freePorts(NODES)).map((port, at) => [`node-${at + 1}`, `127.0.0.1:${port}`]),
  )
  const programs = await Promise.all(
    Object.keys(members).map((id) =>
      startProcess(group, { directory: group.directory(id), keys, member: { id, members } }),
    ),
  )
  const find = async (isOnFollower: boolean): Promise<Program | null> => {
    const leads = await Promise.all(programs.map((program) => ask<boolean>(program, 'leads')))
    return leads.filter(Boolean).length === 1 ? (programs[leads.indexOf(!isOnFollower)] ?? null) : null
  }
  const member = (isOnFollower: boolean) =>
    pollUntil(
      'the cluster has no leader',
      () => find(isOnFollower),
      () => group.checkAlive(),
    )
  await ask(await member(false), 'fill')
  return { measure: async (workload, seconds) => ask(await member(workload.isOnFollower), { ...workload, seconds }) }
}

async function startClassic(group: ProgramGroup, keys: number): Promise<Pick<LevelSystem, 'measure'>> {
  const program = await startProcess(group, { directory: group.directory('level'), keys })
  await ask(program, 'fill')
  return { measure: (workload, seconds) => ask(program, { ...workload, seconds }) }
}

async function startEtcd(group: ProgramGroup, keys: number): Promise<Pick<LevelSystem, 'measure'>> {
  const client = await startEtcdPrograms(group, [`-keys=${keys}`, '-verified'])
  const request = async (load: object) =>
    JSON.parse(await client.request(JSON.stringify({ ...load, bytes: VALUE_BYTES }))) as Measurement
  await request({ operation: 'fill' })
  return {
    async measure({ operation, callers }, seconds) {
      const pids = [client.pid ?? 0]
      const before = readUsage(pids)
      const result = await request({ operation, callers, seconds })
      return { ...result, clientCpuUs: usagePerOperation(result.operations, before, readUsage(pids)).cpuUs }
    },
  }
}

async function startProcess(group: ProgramGroup, options: LevelProcessOptions): Promise<Program> {
  const program = group.start({ command: process.execPath, args: [PROCESS, JSON.stringify(options)] })
  await program.nextLine()
  return program
}

async function ask<Reply>(program: Program, request: LevelRequest): Promise<Reply> {
  return JSON.parse(await program.request(JSON.stringify(request))) as Reply
}
