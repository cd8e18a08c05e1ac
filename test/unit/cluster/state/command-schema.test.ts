// A malformed command would crash every node that applies it, so it must be rejected before it reaches the log.
import { expect, it } from 'vitest'
import { isCommand, MAX_SPAN_MS } from '../../../../src/cluster/state/command-schema.js'
import { jobOf } from '../../bullmq/replica.js'
import { bytes } from './state-replica.js'

const set = { type: 'set', map: 'm', key: 'k', value: bytes(1) }
const add = { type: 'add', queue: 'q', data: bytes(1) }
const bull = (asked: object) => ['bullmq', 1, { queue: 'q', now: 1, ...asked }]
const withJob = (more: object) => bull({ type: 'add', jobs: [{ ...jobOf(), ...more }] })
const claim = (forMs: unknown) => ['orders', 1, { type: 'claim', key: 'k', ticket: 1, by: 'a', forMs }]
const write = (changes: unknown, jobs: unknown) => ['writes', 1, { type: 'write', changes, jobs }]
const pause = (isPaused: unknown) => ['queues', 1, { type: 'pause', queue: 'q', isPaused }]
const finish = (how: string) => ['queues', 1, { type: 'finish', queue: 'q', id: 'a', token: 1, how }]
const meta = (pair: unknown) => bull({ type: 'meta', set: [pair], unset: [] })
const drop = (count: number) => bull({ type: 'drop', ids: Array.from({ length: count }, String), places: [] })
const reset = (key: unknown) => ['rates', 1, { type: 'reset', name: 'n', key }]
const draw = (want: number) => ['rates', 1, { type: 'draw', name: 'n', key: 'k', want, windowMs: 1 }]

it.each<[string, unknown, unknown[]]>([
  ['anything but a non-empty array', ['tick'], ['tick', null, { 0: 'tick' }, []]],
  [
    'an unknown part',
    ['maps', 1, set],
    [
      ['pigeons', 1, set],
      ['constructor', 1, { type: 'name' }],
    ],
  ],
  [
    'an invalid process key',
    ['maps', 0, set],
    [
      ['maps', -1, set],
      ['maps', 0.5, set],
      ['maps', '1', set],
    ],
  ],
  [
    'a missing body or an unknown type',
    ['maps', 1, set],
    [
      ['maps', 1],
      ['maps', 1, null],
      ['maps', 1, { type: 'valueOf' }],
    ],
  ],
  [
    'a processes command with a process key',
    ['processes', { type: 'bye', process: 1 }],
    [['processes', 1, { type: 'bye', process: 1 }]],
  ],
  ['a number in a string field', ['maps', 1, set], [['maps', 1, { ...set, key: 1 }]]],
  ['a number in a boolean field', pause(false), [pause(0)]],
  ['a duration that is not positive and finite', claim(0.5), [claim(0), claim('1'), claim(Number.POSITIVE_INFINITY)]],
  [
    'a delay beyond MAX_SPAN_MS',
    ['queues', 1, { ...add, inMs: MAX_SPAN_MS }],
    [['queues', 1, { ...add, inMs: MAX_SPAN_MS + 1 }]],
  ],
  ['an unknown job outcome', finish('returned'), [finish('lost')]],
  [
    'a write with anything but map changes and new jobs',
    write([set], [add]),
    [write({}, []), write([set, add], []), write([], [add, { type: 'cancel', queue: 'q', id: 'a' }])],
  ],
  ['a job id that is not a string', withJob({ id: 'x'.repeat(1_024) }), [withJob({ id: [] })]],
  [
    'a parent that is not an object',
    withJob({ parent: undefined }),
    [withJob({ parent: null }), withJob({ parent: 'p' })],
  ],
  ['metadata that is not string pairs', meta(['a', 'b']), [meta(['a', 1]), meta('ab'), meta(['a', 'b', 'c'])]],
  ['a list of more than 1,000 ids', drop(1_000), [drop(1_001)]],
  ['a rate limit key that is not a string', reset(''), [reset([])]],
  ['a negative draw count', draw(0), [draw(-1)]],
])('isCommand rejects %s', (_, good, bad) => {
  expect([good, ...bad].map((command) => isCommand(command, 3))).toEqual([true, ...bad.map(() => false)])
})

it('isCommand accepts a command only at or above the state machine version that introduced its feature', () => {
  const commands = [['maps', 1, set], pause(true), write([], []), reset('k'), meta(['a', 'b'])]
  const firstVersions = commands.map((command) => [1, 2, 3].find((version) => isCommand(command, version)))
  expect(firstVersions).toEqual([1, 2, 2, 3, 3])
})
