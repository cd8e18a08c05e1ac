// Drives a disk store or the TCP transport directly, on real files and sockets. No node takes part, because a node sizes
// its batches by how long I/O takes. Here each batch has a fixed size, and ends before the next one starts.
import type { LogEntry, Message, Transport } from 'helios-raft'
import { NODE_OPEN_OPTIONS } from '../base/node-open-options.js'
import { importFrom } from '../cluster/checkouts.js'

/** Stores or replicates consecutive entries. Calls must not overlap. */
export type BatchWriter = (entries: readonly LogEntry[]) => Promise<void>

/** A load fills less than half of this, so the next segment is never prepared in the background. */
const SEGMENT_BYTES = 2 ** 20
const TERM = 1

/** Opens the log of a new `walStorage` or `levelStorage`. */
export async function openLog(
  checkout: string,
  { store, directory }: { readonly store: 'wal' | 'level'; readonly directory: string },
): Promise<BatchWriter> {
  const { logStore } =
    store === 'wal'
      ? (await importFrom(checkout, './wal')).walStorage({ directory, segmentBytes: SEGMENT_BYTES })
      : (await importFrom(checkout, './level')).levelStorage({ directory })
  await logStore.open(NODE_OPEN_OPTIONS)
  return (entries) => logStore.write({ entries })
}

/** Starts three transports on loopback. A write sends its entries from one to the other two, and awaits both answers. */
export async function startTransports(checkout: string): Promise<BatchWriter> {
  let missingAnswers = 0
  let onAnswered = (): void => {}
  const leader = await startTransport(checkout, {
    id: 'a',
    receive: () => {
      missingAnswers -= 1
      if (missingAnswers === 0) onAnswered()
    },
  })
  const common = { term: TERM, addedAt: 0 }
  const answer: Message = {
    type: 'appendEntriesResponse',
    ...common,
    outcome: 'success',
    index: 1,
    hintIndex: 0,
    hintTerm: 0,
  }
  const startFollower = async (id: string): Promise<Endpoint> => {
    const follower: Endpoint = await startTransport(checkout, {
      id,
      receive: () => follower.transport.send(leader, answer),
    })
    return follower
  }
  const followers = [await startFollower('b'), await startFollower('c')]
  let lastIndex = 0
  return (entries) =>
    new Promise((resolve) => {
      onAnswered = resolve
      missingAnswers = followers.length
      const position = { prevLogIndex: lastIndex, prevLogTerm: lastIndex === 0 ? 0 : TERM, leaderCommit: lastIndex }
      for (const follower of followers) {
        leader.transport.send(follower, { type: 'appendEntries', ...common, ...position, entries })
      }
      lastIndex += entries.length
    })
}

/** Returns the first entries of a log, in batches. */
export function batchesOf({
  batchCount,
  entriesPerBatch,
  valueBytes,
}: Record<'batchCount' | 'entriesPerBatch' | 'valueBytes', number>): readonly (readonly LogEntry[])[] {
  const data = new Uint8Array(valueBytes)
  const entryAt = (index: number): LogEntry => ({
    index,
    term: TERM,
    type: 'command',
    timestamp: 1_800_000_000_000,
    data,
  })
  return Array.from({ length: batchCount }, (_, batch) =>
    Array.from({ length: entriesPerBatch }, (_, offset) => entryAt(batch * entriesPerBatch + offset + 1)),
  )
}

interface Endpoint {
  readonly id: string
  readonly address: string
  readonly transport: Transport
}

async function startTransport(
  checkout: string,
  { id, receive }: { readonly id: string; readonly receive: () => void },
): Promise<Endpoint> {
  const { TcpTransport } = await importFrom(checkout, './tcp')
  const transport = new TcpTransport({ listen: '127.0.0.1:0' })
  await transport.start({
    id,
    clusterId: 'write-cost',
    storeId: id,
    hello: new TextEncoder().encode(id),
    accept: (hello) => new TextDecoder().decode(hello),
    receive,
    peerStatus: () => {},
  })
  return { id, address: transport.address, transport }
}
