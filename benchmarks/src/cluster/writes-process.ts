// A process of the `map-writes` benchmark: a member of `helios-raft/cluster`, or a bare `RaftNode`, with its log in
// memory. Follower lag is measured with isolated writes, which are single writes to an idle cluster. They carry the
// values 1, 2, 3 and so on; all other writes carry 0.
import { setTimeout as wait } from 'node:timers/promises'
import { closedLoop, countedLoop, type Load } from '../measure/load.js'
import { machineMs } from '../measure/samples.js'
import { ownCpuUs } from '../measure/processes.js'
import { importFrom } from './checkouts.js'
import { openMember, reachSteadyState } from './member.js'
import { serveCalls } from './serve-calls.js'

interface Setup {
  readonly checkout: string
  readonly id: string
  readonly members: Record<string, string>
}

/** The request and reply types of each IPC call to a `map-writes` process. */
export interface WriteCalls {
  readonly open: [request: Setup & { readonly isBare: boolean }, reply: null]
  readonly lead: [request: object, reply: null]
  readonly cpuUs: [request: object, reply: number]
  readonly warmUp: [request: { readonly callers: number; readonly count: number }, reply: unknown]
  readonly reachSteadyState: [request: object, reply: null]
  readonly load: [request: { readonly callers: number; readonly seconds: number }, reply: Load]
  /** Makes single writes to the idle cluster, and replies with the time at which each write resolved. */
  readonly isolated: [request: { readonly count: number }, reply: readonly number[]]
  /** Replies with the times at which this process applied the writes that measure follower lag. */
  readonly appliedAt: [request: object, reply: readonly number[]]
}

interface Writer {
  readonly node: { readonly id: string; readonly isLeader: boolean; transferLeadership(id: string): Promise<unknown> }
  write(number: number): Promise<unknown>
  reachSteadyState(): Promise<void>
}

const appliedAtMs: number[] = []
let writer: Writer

function onApplied(number: number): void {
  if (number > 0) appliedAtMs[number - 1] = machineMs()
}

async function openMap({ checkout, id, members }: Setup): Promise<Writer> {
  const { memoryStorage } = await importFrom(checkout, '.')
  const cluster = await openMember(checkout, { id, members, insecure: true, storage: memoryStorage() })
  const map = cluster.map<number>('values')
  const isolated = cluster.map<number>('isolated')
  void (async () => {
    for await (const change of isolated.watch()) if (change.type === 'set') onApplied(change.value ?? 0)
  })()
  return {
    node: cluster.node,
    write: (number) => (number > 0 ? isolated : map).set('key', number),
    reachSteadyState: () => reachSteadyState(cluster, checkout),
  }
}

async function openNode({ checkout, id, members }: Setup): Promise<Writer> {
  const { consoleLogger, memoryStorage, RaftNode } = await importFrom(checkout, '.')
  const { TcpTransport } = await importFrom(checkout, './tcp')
  const node = new RaftNode<number, void>({
    id,
    logger: consoleLogger('error'),
    ...memoryStorage(),
    bootstrap: Object.entries(members).map(([member, address]) => ({ id: member, address })),
    transport: new TcpTransport({ listen: String(members[id]), insecure: true }),
    stateMachine: { apply: onApplied, async *snapshot() {}, async restore() {} },
  })
  await node.start()
  await node.ready({ timeoutMs: 30_000 })
  return { node, write: (number) => node.propose(number), async reachSteadyState() {} }
}

const calls: { readonly [C in keyof WriteCalls]: (request: WriteCalls[C][0]) => Promise<unknown> } = {
  async open(setup) {
    writer = await (setup.isBare ? openNode(setup) : openMap(setup))
  },
  async lead() {
    if (!writer.node.isLeader) await writer.node.transferLeadership(writer.node.id)
  },
  cpuUs: async () => ownCpuUs(),
  warmUp: (load) => countedLoop({ ...load, call: () => writer.write(0) }),
  reachSteadyState: () => writer.reachSteadyState(),
  load: (load) => closedLoop({ ...load, call: () => writer.write(0) }),
  async isolated({ count }) {
    const answeredAtMs: number[] = []
    for (let number = 1; number <= count; number += 1) {
      await wait(20 + 20 * Math.random())
      await writer.write(number)
      answeredAtMs.push(machineMs())
    }
    return answeredAtMs
  },
  appliedAt: async () => appliedAtMs,
}

serveCalls(calls)
