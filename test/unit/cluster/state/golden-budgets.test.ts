// The golden file for the budgets of state version 4: commands, results, events, usage and the snapshot. These decide
// what every later release must evict or refuse when it replays a log (H89), so the file never changes.
import { fileURLToPath } from 'node:url'
import { msgpackCodec } from 'helios-raft'
import { expect, test } from 'vitest'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { BudgetReplica } from './budget-replica.js'

const GOLDEN = fileURLToPath(new URL('../../../golden/cluster-state-4-budgets.txt', import.meta.url))
const LIMITS = { ...DEFAULT_LIMITS, sessionBytes: 1_400, cacheBytes: 700, rateLimitBytes: 1_005, memoryBytes: 1_500 }

const value = Uint8Array.of(0xa2, 0x68, 0x69)
const set = (map: string, key: string, more: object = {}) => ['maps', 1, { type: 'set', map, key, value, ...more }]
const mark = (map: string, kind: string, key: string) => ['maps', 1, { type: 'mark', map, keys: [key], kind }]
const session = (key: string, maxKeys = 9) => set('sessions', key, { budget: 'sessions', maxKeys, ttlMs: 60_000 })
const draw = (key: string, more: object) => [
  'rates',
  1,
  { type: 'draw', name: 'api', key, want: 1, windowMs: 9_000, ...more },
]

const COMMANDS: readonly (readonly unknown[])[] = [
  ['limits', 1, { type: 'set', limits: LIMITS }],
  mark('sessions', 'session', 'old'),
  session('ada'),
  mark('sessions', 'session', 'ada'),
  ...['v1', 'v2', 'v3'].map((key) => session(key)),
  session('v4', 4),
  ...['a', 'b', 'c'].map((key) => set('cache', key, { budget: 'cache' })),
  set('cache', 'large', { budget: 'cache', value: new Uint8Array(257) }),
  mark('cache', 'own', 'b'),
  ['locks', 1, { type: 'ask', lock: 'l', ticket: 1, waits: true }],
  ['orders', 1, { type: 'claim', key: 'k', ticket: 2, by: 'a', forMs: 9_000 }],
  set('settings', 'fits'),
  set('settings', 'refused'),
  draw('blocked', { limit: 1 }),
  draw('twice', { want: 2 }),
  draw('evicted', { limit: 5 }),
  draw('blocked too', { limit: 1 }),
  draw('twice', { limit: 3 }),
  draw('refused', { limit: 5 }),
]

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('the budgets of state version 4 produce the results, events, usage and snapshot of the golden file', async () => {
  const replica = new BudgetReplica(3)
  for (const map of ['sessions', 'unclaimed']) replica.apply(set(map, 'old'))
  replica.version = 4
  replica.apply(['tick'])
  const { state } = replica
  const lines: string[] = []
  state.events.on('pressure', (pressure) => void lines.push(`pressure ${JSON.stringify(pressure)}`))
  for (const command of COMMANDS) {
    const answer = JSON.stringify(replica.apply(command))
    const used = (['memory', 'sessions', 'cache', 'rateLimits'] as const).map((name) => replica.usage(name).bytes)
    lines.push(`${hex(msgpackCodec.encode(command))} ${answer} ${used.join(' ')}`)
  }
  for await (const chunk of state.snapshot()) lines.push(hex(chunk))
  await expect(`${lines.join('\n')}\n${state.digest()}\n`).toMatchFileSnapshot(GOLDEN)
  const twin = await replica.twin()
  expect([twin.state.digest(), twin.state.usage()]).toEqual([state.digest(), state.usage()])
})
