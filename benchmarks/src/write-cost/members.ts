// Starts three members in this process, on a still clock, with their logs and their network in memory. It uses only what
// earlier releases have too, so that they can be measured for comparison.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { RaftNode, RaftStorage, StateCommit } from 'helios-raft'
import type { LevelState } from 'helios-raft/abstract-level'
import { importFrom } from '../cluster/checkouts.js'
import { StillClock } from './still-clock.js'

type Library = typeof import('helios-raft')

const IDS = ['a', 'b', 'c'] as const
const KEY_COUNT = 100

/** One kind of write on the leader, and the clock that runs its cluster. */
export interface Writer {
  readonly clock: StillClock
  readonly write: (value: Uint8Array) => Promise<unknown>
}

/** Starts bare nodes whose state machines do nothing. */
export async function startNodes(checkout: string): Promise<{ readonly propose: Writer }> {
  const library = await importFrom(checkout, '.')
  const clock = new StillClock()
  const network = new library.MemoryNetwork()
  const start = (id: string): RaftNode<Uint8Array, number> =>
    new library.RaftNode({
      id,
      bootstrap: IDS.map((each) => ({ id: each, address: each })),
      codec: library.bytesCodec,
      stateMachine: { apply: () => 1, async *snapshot() {}, async restore() {} },
      transport: network.transport(id),
      ...storageOf(library),
      ...nodeOptions(library, clock),
    })
  const leader = start('a')
  const nodes = [leader, start('b'), start('c')]
  await clock.runUntil(Promise.all(nodes.map((node) => node.start().then(() => node.ready()))), 1)
  await makeLeader(leader, clock)
  return { propose: { clock, write: (value) => leader.propose(value) } }
}

/** Starts `openCluster` with a `LevelState`, whose databases go into `directory`. */
export async function startCluster(
  checkout: string,
  { directory }: { readonly directory: string },
): Promise<{ readonly set: Writer; readonly put: Writer }> {
  const library = await importFrom(checkout, '.')
  const { openCluster } = await importFrom(checkout, './cluster')
  const { LevelState, ReplicatedLevel } = await importFrom(checkout, './abstract-level')
  const clock = new StillClock()
  const network = new library.MemoryNetwork()
  const open = (id: string) =>
    openCluster({
      id,
      members: Object.fromEntries(IDS.map((each) => [each, each])),
      storage: withStateFolder(storageOf(library), join(directory, id)),
      transport: network.transport(id),
      states: { data: withCommitsBetweenTurns(new LevelState(), clock) },
      node: nodeOptions(library, clock),
    })
  // One at a time and with the clock stopped, because opening LevelDB is real I/O.
  const leader = await open('a')
  await open('b')
  await open('c')
  const map = leader.map<Uint8Array>('values')
  const database = new ReplicatedLevel<string, Uint8Array>(leader.state('data'), 'values', { valueEncoding: 'view' })
  let writeCount = 0
  const nextKey = (): string => String(writeCount++ % KEY_COUNT)
  const set: Writer = { clock, write: (value) => map.set(nextKey(), value) }
  const put: Writer = { clock, write: (value) => database.put(nextKey(), value) }
  await clock.runUntil(put.write(new Uint8Array(1)), 1)
  await warmUp(set)
  await makeLeader(leader.node, clock)
  return { set, put }
}

/** The snapshot policy is evaluated as usual, but never met. */
function nodeOptions(library: Library, clock: StillClock) {
  return { clock, seed: 1, logger: library.consoleLogger('error'), snapshot: { everyEntries: 1e6, everyBytes: 1e12 } }
}

/** The store reports a volume, so that the disk reserve does its usual work. */
function storageOf(library: Library): RaftStorage {
  const storage = library.memoryStorage()
  const space = async () => ({ totalBytes: 1e12, freeBytes: 5e11 })
  Object.assign(storage.logStore, { storePlace: { warnings: [], lost: new Promise(() => {}), space } })
  return storage
}

function withStateFolder(storage: RaftStorage, folder: string): RaftStorage {
  mkdirSync(folder)
  Object.assign(storage.logStore, { stateFolders: { folderOf: async () => folder } })
  return storage
}

function withCommitsBetweenTurns(state: LevelState, clock: StillClock): LevelState {
  const commit = state.disk.commit.bind(state.disk)
  Object.assign(state.disk, { commit: (given: StateCommit) => clock.betweenTurns(async () => commit(given)) })
  return state
}

/** The write budget was measured after this warm-up, so a change here may shift its figures. */
async function warmUp({ clock, write }: Writer): Promise<void> {
  const value = new Uint8Array(1)
  for (let burst = 0; burst < 11; burst++) {
    await clock.runUntil(Promise.all(Array.from({ length: 1_000 }, () => write(value))), 1)
  }
  await clock.runFor(3_000)
}

async function makeLeader(
  node: Pick<RaftNode, 'id' | 'isLeader' | 'transferLeadership'>,
  clock: StillClock,
): Promise<void> {
  if (!node.isLeader) await clock.runUntil(node.transferLeadership(node.id), 1)
  await clock.runFor(200)
}
