// A process of `bench:peers --level`: a cluster member with a ReplicatedLevel, or plain classic-level, both with their
// defaults. It answers each line of JSON on stdin with a line on stdout, and exits when stdin ends or a request fails.
import { createInterface } from 'node:readline'
import type { ClusterOptions } from 'helios-raft/cluster'
import { Level } from 'level'
import { type Database, fill, type LevelLoad, runLoad } from './level-load.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

const { consoleLogger } = await importFrom(THIS_CHECKOUT, '.')
const { LevelState, ReplicatedLevel } = await importFrom(THIS_CHECKOUT, './abstract-level')
const { openCluster } = await importFrom(THIS_CHECKOUT, './cluster')

/** The command-line argument of a Level benchmark process. Without `member`, the database is classic-level. */
export interface LevelProcessOptions {
  readonly directory: string
  readonly keys: number
  readonly member?: Pick<ClusterOptions, 'id' | 'members'>
}

export type LevelRequest = 'fill' | 'leads' | (LevelLoad & { readonly seconds: number })

const { directory, keys, member } = JSON.parse(process.argv[2] ?? '') as LevelProcessOptions
const encodings = { valueEncoding: 'buffer' }
const node = { logger: consoleLogger('error') }
const cluster = member && (await openCluster({ ...member, directory, node, states: { data: new LevelState() } }))
const db: Database =
  cluster === undefined
    ? new Level<string, Buffer>(directory, encodings)
    : new ReplicatedLevel<string, Buffer>(cluster.state('data'), 'bench', encodings)

async function answer(request: LevelRequest): Promise<unknown> {
  if (request === 'fill') return fill(db, keys).then(() => null)
  if (request === 'leads') return cluster?.node.isLeader
  const term = cluster?.node.status().currentTerm
  const load = await runLoad(db, { ...request, keys })
  return term === cluster?.node.status().currentTerm ? load : { ...load, failure: 'there was an election' }
}

console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answer(JSON.parse(line) as LevelRequest)))
}
process.exit(0)
