// Golden files for the cluster's log entries and snapshots: data written by one release must mean the same to all later
// ones (H89). After an intended change, raise the version of ClusterState, keep the old file beside the new one, and
// run vitest with -u.
import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { msgpackCodec } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { type ClusterCommand, ClusterState, versionRequest } from '../../../../src/cluster/state/cluster-state.js'
import { OF_BULLMQ, OF_BULLMQ_4 } from '../../bullmq/golden-commands.js'

const STARTED = 1_700_000_000_000.5

const hello = { type: 'hello', after: 0, aliveMs: 10_000, foundingId: 'f' } as const
const claim = { type: 'claim', by: 'a', forMs: 60_000.5 } as const
const set = { type: 'set', map: 'settings', value: Uint8Array.of(0xa4, 0x64, 0x61, 0x72, 0x6b) } as const

/** Every command type with every field it can have. */
const OF_VERSION_1: readonly ClusterCommand[] = [
  ['processes', { ...hello, id: 'a' }],
  ['processes', { ...hello, id: 'b' }],
  ['processes', { ...hello, id: 'c' }],
  ['processes', { type: 'beat', process: 1 }],
  ['processes', { type: 'silent', process: 1, beats: 0 }],
  ['locks', 1, { type: 'ask', lock: 'door', ticket: 1, waits: true }],
  ['locks', 2, { type: 'ask', lock: 'door', ticket: 1, waits: true }],
  ['locks', 3, { type: 'ask', lock: 'door', ticket: 1, waits: false }],
  ['locks', 1, { type: 'leave', ticket: 1 }],
  ['roles', 1, { type: 'ask', lock: 'mailer', ticket: 1, waits: true }],
  ['roles', 3, { type: 'ask', lock: 'mailer', ticket: 1, waits: true }],
  ['orders', 1, { ...claim, key: 'report', ticket: 1 }],
  ['orders', 2, { ...claim, key: 'report', ticket: 1 }],
  ['orders', 1, { type: 'finish', key: 'report', ticket: 1, isDone: true }],
  ['orders', 1, { ...claim, key: 'bill', ticket: 2 }],
  ['orders', 2, { ...claim, key: 'mail', ticket: 2 }],
  ['orders', 2, { type: 'withdraw', key: 'mail', ticket: 2 }],
  ['maps', 1, { ...set, key: 'theme', ifVersion: 0 }],
  ['maps', 2, { ...set, key: 'at b', whileAlive: true }],
  ['maps', 1, { ...set, key: 'soon', ttlMs: 1_000 }],
  ['maps', 1, { ...set, key: 'soon', ifVersion: 3, keepsEnd: true }],
  ['maps', 1, { ...set, key: 'later', ttlMs: 1_000_000 }],
  ['maps', 1, { type: 'delete', map: 'settings', key: 'theme', ifVersion: 9 }],
  ['tick'],
  ['processes', { type: 'bye', process: 3 }],
  ['processes', { ...hello, id: 'a', after: 1, foundingId: 'g' }],
]

const queue = 'mails'
const data = set.value
const add = { type: 'add', queue, data } as const
/** Returns the first sequence number issued by the entry at this position. */
const numberAt = (place: number): number => Math.floor(STARTED + 100 * place) * 1_000
const runOf = (id: string, place: number) => ({ queue, id, token: numberAt(place) + 1 })

/** Stored heartbeats may have the field `knows`, which has no effect. */
const STORED_BEAT = { type: 'beat', process: 1, knows: 2 } as const

const OF_VERSION_2: readonly ClusterCommand[] = [
  ['processes', { ...hello, id: 'a' }],
  ['processes', { ...hello, id: 'b' }],
  ['orders', 1, versionRequest(2)],
  ['processes', STORED_BEAT],
  ['queues', 1, { type: 'room', queue, worker: 1, room: 3, atOnceInAll: 9, atOncePerGroup: 1 }],
  ['queues', 2, { ...add, id: 'done' }],
  ['queues', 1, { type: 'finish', ...runOf('done', 5), how: 'done', result: data }],
  ['queues', 2, { ...add, id: 'failed', attempts: 2, retryMs: 5, timeoutMs: 9, priority: -1, group: 'g' }],
  ['queues', 1, { type: 'finish', ...runOf('failed', 7), how: 'failed', error: 'no', stack: 'at', isFinal: true }],
  ['queues', 2, { ...add, id: 'runs' }],
  ['queues', 1, { type: 'progress', ...runOf('runs', 9), progress: data }],
  ['queues', 2, { ...add, id: 'cancelled' }],
  ['queues', 2, { type: 'cancel', queue, id: 'cancelled' }],
  ['queues', 2, { ...add, id: 'stalled' }],
  ['queues', 2, { type: 'pause', queue, isPaused: true }],
  ['queues', 1, { type: 'finish', ...runOf('stalled', 13), how: 'stalled' }],
  ['queues', 2, { type: 'retry', queue, id: 'failed' }],
  ['queues', 2, { ...add, inMs: 60_000 }],
  ['queues', 2, { type: 'schedule', queue, name: 'often', everyMs: 250, data, group: 'g' }],
  ['queues', 2, { type: 'schedule', queue, name: 'by rule', data }],
  ['queues', 1, { type: 'knows', queue, name: 'by rule' }],
  ['queues', 2, { type: 'date', queue, name: 'by rule', question: numberAt(19), dueAt: 1_800_000_000_000 }],
  ['queues', 2, { type: 'unschedule', queue, name: 'none' }],
  [
    'writes',
    2,
    { type: 'write', changes: [{ ...set, key: 'order', ifVersion: 0 }], jobs: [add, { ...add, id: 'done' }] },
  ],
]

const rate = { name: 'api', key: 'ada' }
const draw = { type: 'draw', ...rate, want: 2, windowMs: 60_000 } as const

const OF_RATES: readonly ClusterCommand[] = [
  ['processes', { ...hello, id: 'a' }],
  ['orders', 1, versionRequest(3)],
  ['rates', 1, draw],
  ['rates', 1, { ...draw, want: 12 }],
  ['rates', 1, { type: 'refund', ...rate, window: 3 }],
  ['rates', 1, { type: 'refund', ...rate, window: 2 }],
  ['rates', 1, draw],
  ['rates', 1, { ...draw, name: 'logins', windowMs: 100 }],
  ['rates', 1, { ...draw, name: 'logins' }],
  ['rates', 1, { ...draw, key: 'reset' }],
  ['rates', 1, { type: 'reset', ...rate, key: 'reset' }],
]

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

async function contentOf(state: ClusterState): Promise<string> {
  const chunks: Uint8Array[] = []
  for await (const chunk of state.snapshot()) chunks.push(chunk)
  return `${hex(Buffer.concat(chunks))} ${state.digest()}`
}

describe.each([
  [1, OF_VERSION_1],
  [2, OF_VERSION_2],
  [3, OF_RATES],
  [3, OF_BULLMQ],
  [4, OF_BULLMQ_4],
])('version %i', (version, commands) => {
  const name = version < 3 ? version : `${version}-${commands === OF_RATES ? 'rates' : 'bullmq'}`
  const golden = fileURLToPath(new URL(`../../../golden/cluster-state-${name}.txt`, import.meta.url))
  const apply = (state: ClusterState, command: ClusterCommand, at: number): string =>
    JSON.stringify(state.apply(command, { index: at + 1, term: 1, timestamp: STARTED + 100 * at, version }))

  test("the cluster state machine's encoded commands, their results and its snapshot match the golden file", async () => {
    const state = new ClusterState()
    const lines = commands.map((command, at) => `${hex(msgpackCodec.encode(command))} ${apply(state, command, at)}`)
    await expect(`${lines.join('\n')}\n${await contentOf(state)}\n`).toMatchFileSnapshot(golden)
  })

  test('the cluster state machine still produces the recorded results and state hash from the commands and snapshot in the golden file', async () => {
    const lines = (await readFile(golden, 'utf8')).trim().split('\n')
    const [snapshot = '', ...digest] = (lines.pop() ?? '').split(' ')
    const state = new ClusterState()
    const answers = lines.map((line, at) => {
      const command = msgpackCodec.decode(Buffer.from(line.slice(0, line.indexOf(' ')), 'hex')) as ClusterCommand
      expect(state.beforePropose(command)).toBe(command)
      return apply(state, command, at)
    })
    expect(answers).toEqual(lines.map((line) => line.slice(line.indexOf(' ') + 1)))
    const restored = new ClusterState()
    async function* bytes(): AsyncGenerator<Uint8Array> {
      yield Buffer.from(snapshot, 'hex')
    }
    await restored.restore(bytes())
    expect([restored.digest(), state.digest()]).toEqual([digest.join(' '), digest.join(' ')])
  })
})
