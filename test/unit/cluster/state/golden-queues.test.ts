// The golden file for the queues under state version 4: commands, results, events, the memory estimate and the snapshot.
// These decide what every later release must accept or refuse when it replays a log (H89), so the file never changes.
import { fileURLToPath } from 'node:url'
import { msgpackCodec } from 'helios-raft'
import { expect, test } from 'vitest'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'

const STARTED = 1_700_000_000_000
const LIMITS = { ...DEFAULT_LIMITS, jobs: 4, jobBytes: 1_000, doneJobBytes: 900, memoryBytes: 30_000 }
const GOLDEN = fileURLToPath(new URL('../../../golden/cluster-state-4-queues.txt', import.meta.url))

const queue = 'mails'
const data = Uint8Array.of(0xa2, 0x68, 0x69)
const add = { type: 'add', queue, data } as const
const failure = { how: 'failed', error: 'no', stack: 'at', isFinal: true } as const

/** Returns the commands that add a job, which starts immediately, and then finish its run with `end`. */
const run = (id: string, end: object): object[] => [
  { ...add, id },
  { type: 'finish', queue, id, ...end },
]

const COMMANDS: readonly object[] = [
  { type: 'room', queue, worker: 1, room: 1 },
  ...run('evicted', { how: 'done', result: data }),
  ...run('done', { how: 'done' }),
  ...run('no result', { how: 'done', error: 'a Date' }),
  ...run('deleted', failure),
  { type: 'deleteFailed', queue },
  ...run('whole error', failure),
  ...run('short error', { ...failure, error: 'é'.repeat(60), stack: 'x'.repeat(2_000) }),
  { type: 'pause', queue, isPaused: true },
  { type: 'retryFailed', queue, upTo: 1 },
  { type: 'retryFailed', queue },
  { ...add, id: 'too large', data: new Uint8Array(950) },
  { ...add, id: 'later', inMs: 250, group: 'g' },
  { ...add, id: 'last', inMs: 150, data: new Uint8Array(300) },
  { ...add, id: 'too many' },
  { ...add, id: 'in the reserve', queue: 'other' },
  { type: 'schedule', queue, name: 'skipped', everyMs: 100, data },
  { ...add, id: 'beyond the reserve', queue: 'other' },
]

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('the queues under version 4 produce the results, events, memory estimate and snapshot of the golden file', async () => {
  const state = Object.defineProperty(new ClusterState(), 'limits', { value: LIMITS })
  const lines: string[] = []
  const apply = (command: ClusterCommand, at: number): unknown =>
    state.apply(command, { index: at + 1, term: 1, timestamp: STARTED + 100 * at, version: 4 })
  state.events.on('pressure', (pressure) => void lines.push(`pressure ${JSON.stringify(pressure)}`))
  apply(['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 10_000, foundingId: 'f' }], 0)
  for (const [at, fields] of COMMANDS.entries()) {
    const token = 'how' in fields && { token: state.parts.queues.jobsOf(1)[0]?.run?.token }
    const bytes = msgpackCodec.encode(state.beforePropose(['queues', 1, { ...fields, ...token } as never]))
    const answer = apply(msgpackCodec.decode(bytes) as ClusterCommand, at + 1)
    lines.push(`${hex(bytes)} ${JSON.stringify(answer)} ${state.parts.queues.heapBytes}`)
  }
  for await (const chunk of state.snapshot()) lines.push(hex(chunk))
  await expect(`${lines.join('\n')}\n${state.digest()}\n`).toMatchFileSnapshot(GOLDEN)
  const restored = new ClusterState()
  await restored.restore(state.snapshot())
  expect([restored.digest(), restored.heapBytes]).toEqual([state.digest(), state.heapBytes])
})
