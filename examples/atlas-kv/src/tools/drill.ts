// `atlasctl drill`: tests that a backup can be restored. It restores the backup into a temporary directory, starts a
// server there on free loopback ports, backs that server up, and compares the two backups key by key. It cleans up
// afterwards. The original cluster sees only a backup request.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { createReadStream } from 'node:fs'
import { MemoryNetwork, RaftNode, restoreBackup } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import type { DrillCommand } from '../config/backup-options.js'
import { raftDirectoryIn } from '../config/store.js'
import { StartError } from '../config/usage-error.js'
import { oneLine } from '../log/one-line.js'
import { kvCommandCodec } from '../state-machine/command-codec.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { kvResultCodec } from '../state-machine/result-codec.js'
import { AdminClient } from './admin-client.js'
import { retryWhileInUse } from '../node/files.js'
import { fetchBackup, restoreFile, verifyBackup } from './backup-file.js'
import { compareStates } from './compare-states.js'
import { freeNodes } from './local-cluster.js'
import { NodeProcess } from './node-process.js'

const ID = 'drill'
const HOST = '127.0.0.1'
const POLL_MS = 50
/** Startup timeout for the new server, in ms. Includes restoring the state. */
const START_MS = 300_000

/** Runs the drill. Returns the report, and whether all keys match. Rejects with StartError. */
export async function drill(command: DrillCommand, signal: AbortSignal): Promise<{ text: string; isSame: boolean }> {
  const directory = await mkdtemp(join(tmpdir(), 'atlas-drill-'))
  try {
    const file = command.file ?? join(directory, 'taken.backup')
    const { index, sizeBytes } =
      command.file === null
        ? await fetchBackup({ ...command, command: 'backup', file, force: false }, signal)
        : await verifyBackup(file)
    const again = join(directory, 'again.backup')
    const servedMs = await serve(file, directory, again, signal)
    const before = await stateIn(file, directory)
    const after = await stateIn(again, directory)
    const { keys, differing } = compareStates(before.state, after.state)
    const some = differing
      .slice(0, 3)
      .map((key) => JSON.stringify(key))
      .join(', ')
    const verdict =
      differing.length === 0
        ? `keys compared: ${keys}; all are the same`
        : `${differing.length} of ${keys} keys differ: ${some}`
    const text = [
      `the backup holds the state of index ${index}, ${sizeBytes} bytes`,
      `a new cluster served it after ${servedMs} ms`,
      verdict,
    ]
    return { text: text.map(oneLine).join('\n'), isSame: differing.length === 0 }
  } finally {
    await retryWhileInUse(() => rm(directory, { recursive: true, force: true }))
  }
}

/** Starts a server from the backup and takes a second backup from it. Returns the startup time in ms. */
async function serve(file: string, directory: string, again: string, signal: AbortSignal): Promise<number> {
  const [ports] = await freeNodes()
  if (ports === undefined) throw new Error('there are no ports')
  const dataDirectory = join(directory, 'data')
  const raft = `${HOST}:${ports.raft}`
  const raftDirectory = raftDirectoryIn(dataDirectory)
  await restoreFile({ command: 'restore', file, dataDirectory, raftDirectory, store: null, nodeId: ID, raft })
  const start = performance.now()
  let lastLine = ''
  const server = new NodeProcess({
    args: [
      '--raft=false',
      `--raft-node-id=${ID}`,
      `--raft-addr=${raft}`,
      `--listen=${HOST}:${ports.resp}`,
      `--http=${HOST}:${ports.http}`,
      `--data-dir=${dataDirectory}`,
    ],
    // Server settings in this shell's environment are meant for another server.
    env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(ATLAS|HELIOS)_/.test(name))),
    onLine: (line) => {
      lastLine = line
    },
  })
  try {
    const node = { host: HOST, port: ports.http }
    const client = await AdminClient.open({ node })
    while (!('answer' in (await client.glance({ address: node, id: null }, '/readyz', START_MS)))) {
      signal.throwIfAborted()
      if (server.hasExited || performance.now() - start > START_MS) {
        throw new StartError(`the restored server does not serve: ${oneLine(lastLine)}`)
      }
      await wait(POLL_MS)
    }
    const servedMs = Math.round(performance.now() - start)
    await fetchBackup({ command: 'backup', node, file: again, force: false }, signal)
    return servedMs
  } finally {
    await server.end()
  }
}

/**
 * Loads a backup into a state machine, using a node without a network. The node's storage is a temporary directory in
 * `parent`, because in-memory storage would hold the whole backup in addition to the state.
 */
async function stateIn(file: string, parent: string): Promise<KvStateMachine> {
  const machine = new KvStateMachine()
  const directory = await mkdtemp(join(parent, 'state-'))
  const storage = walStorage({ directory })
  await restoreBackup({ ...storage, member: { id: ID, address: ID }, backup: createReadStream(file) })
  const node = new RaftNode<KvCommand, KvResult>({
    id: ID,
    stateMachine: machine,
    transport: new MemoryNetwork().transport(ID),
    codec: kvCommandCodec,
    resultCodec: kvResultCodec,
    ...storage,
  })
  await node.start()
  await node.stop()
  await retryWhileInUse(() => rm(directory, { recursive: true }))
  return machine
}
