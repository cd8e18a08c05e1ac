// A restore of `createStateMachine` lets equal long strings share their memory, and confuses no others.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, vi } from 'vitest'
import { createStateMachine, type SnapshotMeta } from '../../../src/index.js'
import { ShardedMap } from '../../../src/state-machines/sharded-map.js'
import { MIN_SHARED_LENGTH, SharedStrings } from '../../../src/state-machines/shared-strings.js'

/** Returns strings of one length that differ in one character, at each of these positions. */
function similarTexts(length: number, positions: readonly number[]): string[] {
  return positions.map((at) => `${'.'.repeat(at)}x`.padEnd(length, '.'))
}

it('a restored state holds a repeated long string once, wherever it occurs', { tags: 'slow' }, async () => {
  const program = fileURLToPath(new URL('restored-heap.mjs', import.meta.url))
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', program])
  const shares = Object.entries(JSON.parse(stdout) as Record<string, number>)
  expect(shares).toHaveLength(7)
  expect(shares.filter(([, share]) => share > 0.2)).toEqual([])
})

it.each([MIN_SHARED_LENGTH - 1, MIN_SHARED_LENGTH, 16_383, 16_384, 40_000])(
  'strings of %i characters that differ in only one stay distinct in a restore',
  async (length) => {
    const texts = similarTexts(length, [0, 100, 101, length - 101, length - 100, length - 1])
    const create = () => createStateMachine({ initialState: { texts: [] as string[] }, apply() {} })
    const original = create()
    original.state.texts = [...texts, ...texts.toReversed()]
    const restored = create()
    const chunks = await original.snapshot({ index: 1, term: 1, signal: new AbortController().signal })
    await restored.restore(chunks, {} as SnapshotMeta)
    expect(restored.state).toEqual(original.state)
  },
)

it('strings that find no free slot stay distinct', () => {
  const strings = new SharedStrings(0)
  const texts = similarTexts(MIN_SHARED_LENGTH, [0, 1, 2, 3, 4, 5])
  expect([...texts, ...texts].map((text) => strings.share(text))).toEqual([...texts, ...texts])
})

it('similar strings that V8 hashes by their length alone never become keys of a Map', () => {
  const add = vi.spyOn(ShardedMap.prototype, 'add')
  const strings = new SharedStrings(1_000_000)
  for (const text of similarTexts(40_000, [100, 101, 20_001, 39_000])) strings.share(text)
  const lengths = add.mock.calls.map(([key]) => (key as string).length)
  add.mockRestore()
  expect(Math.max(...lengths)).toBe(16_383)
})
