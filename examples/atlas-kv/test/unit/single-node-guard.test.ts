// Which histories and settings make a node refuse to start, or refuse writes, and above all which ones don't.
// @module-tag slow
import { renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { MemoryNetwork, RaftNode, recoverCluster, restoreBackup } from 'helios-raft'
import { beforeEach, describe, expect, it } from 'vitest'
import { parseConfigFile } from '../../src/config/config-file.js'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { errorText } from '../../src/log/error-text.js'
import { serverStorage, storageFor } from '../../src/node/storage.js'
import { writeBootstrapRecord } from '../../src/server/bootstrap-record.js'
import { ClusterEntry } from '../../src/server/cluster-entry.js'
import { SingleNodeGuard } from '../../src/server/single-node-guard.js'
import { leaveUnusedCluster } from '../../src/server/unused-cluster.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import type { KvCommand, KvResult } from '../../src/state-machine/command.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

type Node = RaftNode<KvCommand, KvResult>
type Step = (node: Node) => Promise<unknown>

const SELF = { id: 'node-1', address: '127.0.0.1:7000' }
const NAMED = [`--raft-node-id=${SELF.id}`, `--raft-addr=${SELF.address}`]
const SINGLE = [...NAMED, '--raft=false']
const PEERS = [...NAMED, '--raft-peers=node-2:127.0.0.1:7001']
const JOIN = [...NAMED, '--raft-join=127.0.0.1:8180']
const logger = { debug() {}, info() {}, warn() {}, error() {} }
let directory = ''

beforeEach(() => {
  directory = tempDirectory('atlas-guard-')
})

const optionsOf = (flags: readonly string[], file: Parameters<typeof resolveAtlasOptions>[2] = null) =>
  resolveAtlasOptions([`--data-dir=${directory}`, ...flags], {}, file) as AtlasOptions

/** Takes the steps of a server's start that precede its Raft node. */
async function prepare(options: AtlasOptions) {
  await leaveUnusedCluster(options, logger)
  const storage = await serverStorage(options)
  const entry = new ClusterEntry(options, false)
  const capacity: { noPeersRefusal: string | null } = { noPeersRefusal: null }
  const guard = new SingleNodeGuard({ options, storage, capacity, logger })
  await guard.check(entry.initialMembers, entry.isRecorded)
  return { storage, capacity, guard }
}

async function outcomeOf(flags: readonly string[], options = optionsOf(flags)): Promise<string> {
  try {
    const { storage, capacity } = await prepare(options)
    if (capacity.noPeersRefusal !== null) return 'refuses writes'
    return storage.isFound ? 'serves' : 'starts empty'
  } catch (error) {
    if (!errorText(error).includes('whose only member is this node')) throw error
    return 'refuses to start'
  }
}

/** Runs the node alone. `unguarded` runs it as a release that writes no summary of its history. */
async function run(flags: readonly string[] | 'unguarded', ...steps: readonly Step[]): Promise<void> {
  const { storage, guard } = await prepare(optionsOf(flags === 'unguarded' ? SINGLE : flags))
  const node: Node = new RaftNode<KvCommand, KvResult>({
    id: SELF.id,
    bootstrap: [SELF],
    stateMachine: new KvStateMachine(),
    transport: new MemoryNetwork().transport(SELF.id),
    codec: kvCommandCodec,
    logStore: storage.logStore,
    snapshotStore: storage.snapshotStore,
    electionTimeoutMs: 60,
    heartbeatIntervalMs: 20,
    snapshot: { trailingEntries: 0 },
  })
  if (flags !== 'unguarded') {
    node.on('configuration', (configuration) => guard.onConfiguration(configuration))
    node.on('snapshot', ({ lastIncludedIndex }) => guard.onSnapshot(lastIncludedIndex))
  }
  await node.start()
  try {
    await node.ready()
    await writeBootstrapRecord(directory, [SELF])
    for (const step of steps) await step(node)
  } finally {
    await guard.stop()
    await node.stop()
  }
}

const write: Step = (node) => node.propose({ type: 'flush' })

const compact: Step = async (node) => {
  await node.propose({ type: 'tick' })
  await node.takeSnapshot()
  await expect.poll(() => node.status().firstIndex).toBeGreaterThan(node.status().snapshotIndex)
}

const growAndShrink: Step = async (node) => {
  await node.addMember({ id: 'node-2', address: 'node-2', suffrage: 'learner' })
  await node.removeMember('node-2')
}

const stores = async () => {
  const { logStore, snapshotStore } = await storageFor(join(directory, 'raft'), null, '--data-dir')
  return { logStore, snapshotStore }
}

async function restore(): Promise<void> {
  const chunks: Uint8Array[] = []
  await run(SINGLE, write, compact, async (node) => {
    for await (const chunk of node.backup()) chunks.push(Uint8Array.from(chunk))
  })
  // The bootstrap record of the earlier cluster stays.
  rmSync(join(directory, 'raft'), { recursive: true })
  await restoreBackup({ ...(await stores()), member: SELF, backup: Readable.from(chunks) })
}

async function recover(...steps: readonly Step[]): Promise<void> {
  await run(SINGLE, ...steps)
  await recoverCluster({ ...(await stores()), member: SELF })
}

describe('SingleNodeGuard', () => {
  it.each<[string, readonly string[], string]>([
    ['an id and an address', NAMED, 'refuses writes'],
    ['--raft=false', SINGLE, 'starts empty'],
    ['only an id', NAMED.slice(0, 1), 'starts empty'],
    ['only an address', NAMED.slice(1), 'starts empty'],
    ['peers', PEERS, 'starts empty'],
    ['--raft-join', JOIN, 'starts empty'],
    ['itself as its only peer', [...NAMED, `--raft-peers=${SELF.id}:${SELF.address}`], 'starts empty'],
  ])('a new node with %s gets the expected outcome', async (_what, flags, outcome) => {
    expect(await outcomeOf(flags)).toBe(outcome)
  })

  it('a new node that is the only one in cluster.nodes accepts writes', async () => {
    const file = parseConfigFile(Buffer.from(`cluster: { nodes: [${JSON.stringify(SELF)}] }`), 'atlas.yaml')
    expect(await outcomeOf([], optionsOf(NAMED.slice(0, 1), file))).toBe('starts empty')
  })

  it.each<[string, () => Promise<unknown>]>([
    ['a complete log', () => run(NAMED)],
    ['a compacted log', () => run(NAMED, compact).then(() => run(NAMED, compact))],
    ['a compacted LevelDB log', () => run([...NAMED, '--store=level'], compact)],
  ])('a never-written node with %s refuses writes after a restart, and can still get peers', async (_what, history) => {
    await history()
    expect(await outcomeOf(NAMED)).toBe('refuses writes')
    expect(await outcomeOf(PEERS)).toBe('starts empty')
  })

  it('a never-written node whose log cannot be moved aside refuses to start with peers', async () => {
    await run(NAMED)
    renameSync(join(directory, 'raft'), join(directory, 'disk'))
    symlinkSync(join(directory, 'disk'), join(directory, 'raft'), 'junction')
    expect(await outcomeOf(PEERS)).toBe('refuses to start')
  })

  it.each<[string, () => Promise<unknown>]>([
    ['a complete log', () => run('unguarded', write)],
    ['no bootstrap record', () => run(SINGLE, write).then(() => rmSync(join(directory, 'founding.json')))],
    ['a log that was compacted in two runs', () => run(SINGLE, write, compact).then(() => run(NAMED, compact))],
    ['a log that was compacted after an upgrade', () => run('unguarded', write).then(() => run(NAMED, compact))],
    ['a log that was compacted without a summary', () => run('unguarded', write, compact)],
    ['an outdated summary', () => run(NAMED, compact).then(() => run('unguarded', write, compact))],
    ['a write after its last snapshot', () => run(NAMED, compact).then(() => run(SINGLE, write))],
  ])('a written node with %s serves alone, and refuses to start with other nodes', async (_what, history) => {
    await history()
    expect(await outcomeOf(PEERS)).toBe('refuses to start')
    expect(await outcomeOf(JOIN)).toBe('refuses to start')
    expect(await outcomeOf(NAMED)).toBe('serves')
  })

  it.each<[string, () => Promise<unknown>]>([
    ['shrank', () => run(SINGLE, write, growAndShrink)],
    ['shrank before any write', () => run(NAMED, growAndShrink)],
    ['shrank between two snapshots', () => run(SINGLE, write, compact, growAndShrink, compact)],
    ['shrank, restarted and compacted its log', () => run(NAMED, growAndShrink).then(() => run(NAMED, compact))],
    ['shrank during a rollback', () => run(NAMED, compact).then(() => run('unguarded', growAndShrink, compact))],
    ['shrank without a summary', () => run('unguarded', write, growAndShrink, compact)],
    ['was restored', restore],
    ['was restored and has run alone', () => restore().then(() => run(NAMED, write, compact))],
    ['was recovered', () => recover(write)],
    ['was recovered from a compacted log', () => recover(write, compact)],
  ])('a cluster that %s serves with or without other nodes in its settings', async (_what, history) => {
    await history()
    for (const flags of [NAMED, PEERS, JOIN]) expect(await outcomeOf(flags)).toBe('serves')
  })
})
