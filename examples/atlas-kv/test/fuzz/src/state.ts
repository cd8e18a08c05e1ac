// Fuzz targets for the data that Atlas KV stores in the log and in snapshots: commands, results and state.
import { createHash } from 'node:crypto'
import { kvCommandCodec } from '../../../dist/state-machine/command-codec.js'
import type { KvCommand, KvResult } from '../../../dist/state-machine/command.js'
import { KvState } from '../../../dist/state-machine/kv-state.js'
import { kvResultCodec } from '../../../dist/state-machine/result-codec.js'
import { captureSnapshot, restoreSnapshot } from '../../../dist/state-machine/snapshot-format.js'
import { NEVER } from '../../../dist/state-machine/stored-value.js'
import { isErrorWithCode } from '../../../../../test/fuzz/dist/harness/refusals.js'
import { bytesIn, inChunks } from '../../../../../test/fuzz/dist/harness/streams.js'
import { expectRoundTrip, expect, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const value = Uint8Array.of(1, 2, 3)
const set = { type: 'set', key: 'k', value, condition: 'always', expiry: null, returnPrevious: false } as const
const KV_COMMANDS: readonly KvCommand[] = [
  set,
  { ...set, condition: { index: 300 }, expiry: { inMs: 5_000 }, returnPrevious: true },
  { type: 'delete', keys: ['a', 'b\u00ff'] },
  { type: 'increment', key: 'n', by: -5n },
  { type: 'expire', key: 'k', time: { atMs: 1_700_000_000_000 }, condition: 'greater' },
  { type: 'persist', key: 'k' },
  {
    type: 'setMany',
    pairs: [
      ['a', value],
      ['b', value],
    ],
  },
  { type: 'once', digest: new Uint8Array(32), command: set },
  { type: 'flush' },
  { type: 'within', database: 3, command: { type: 'append', key: 'k', value, maxBytes: 1_000 } },
  {
    type: 'script',
    text: value,
    keys: ['a', 'b'],
    values: [value, value],
    maxValueBytes: 1_000,
    mayWrite: true,
    mayFlush: false,
    mayGrow: true,
    maxDataBytes: 0,
  },
  {
    type: 'transaction',
    watched: [{ database: 0, key: 'k', index: 7 }],
    commands: [
      set,
      { type: 'copy', key: 'a', to: 'b', database: 1, replace: true },
      { type: 'getMany', keys: ['a', 'b'] },
    ],
  },
]

const commands: FuzzTarget = {
  name: 'kv-commands',
  samples: () => KV_COMMANDS.map((command) => kvCommandCodec.encode(command)),
  // Decoding a Buffer yields Buffer values, so convert to a plain Uint8Array for the comparison.
  feed: (input) =>
    expectRoundTrip(kvCommandCodec.decode(input), kvCommandCodec.encode, (bytes) =>
      kvCommandCodec.decode(new Uint8Array(bytes)),
    ),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

const RESULTS: readonly KvResult[] = [
  'OK',
  null,
  7,
  2n ** 62n,
  value,
  { failure: 'overflow' },
  ['OK', [2n ** 60n]],
  { error: 'ERR' },
]

const results: FuzzTarget = {
  name: 'kv-results',
  samples: () => RESULTS.map((result) => kvResultCodec.encode(result)),
  words: [Buffer.from('a7696e7465676572', 'hex')],
  feed: (input) => void kvResultCodec.decode(input),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

const snapshots: FuzzTarget = {
  name: 'kv-snapshots',
  async samples() {
    const state = new KvState()
    state.advance(1_700_000_000_000)
    state.database(0).put('short', { value: 'text', expireAt: NEVER, index: 4 })
    state.database(0).put('long', { value: new Uint8Array(300), expireAt: 1_800_000_000_000, index: 5 })
    return [await bytesIn(captureSnapshot(state, new AbortController().signal))]
  },
  seal: sealSnapshot,
  async feed(input) {
    const state = await restoreSnapshot(inChunks(input, 64))
    const bytes = await bytesIn(captureSnapshot(state, new AbortController().signal))
    const again = await restoreSnapshot(inChunks(bytes, bytes.length))
    expect(again.digest === state.digest, 'a restored state becomes another one in a snapshot')
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

/** The last record holds the count, followed by the digest of everything before it. */
function sealSnapshot(input: Uint8Array): void {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  for (let at = 0; at + 5 <= input.length;) {
    const end = at + 4 + view.getUint32(at)
    if (end === input.length && end - 32 > at) {
      input.set(createHash('sha256').update(input.subarray(0, at)).digest(), end - 32)
    }
    if (end >= input.length) return
    at = end
  }
}

export const STATE_TARGETS: readonly FuzzTarget[] = [commands, results, snapshots]
