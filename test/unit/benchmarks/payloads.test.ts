// The contents of the benchmarks' commands. DEFLATE stands in for LevelDB's Snappy, and finds more than it.
import { deflateSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { randomPayloads, randomTexts } from '../../../benchmarks/src/measure/payloads.js'

it.each([16, 256, 16_384])('1 MiB of consecutive benchmark commands of %i bytes is incompressible', (sizeBytes) => {
  const bytes = Buffer.concat(Array.from({ length: 2 ** 20 / sizeBytes }, randomPayloads(sizeBytes)))
  expect(bytes.length).toBe(2 ** 20)
  expect(deflateSync(bytes).length).toBeGreaterThanOrEqual(bytes.length)
})

it('consecutive benchmark commands differ even if each is larger than 1 MiB', () => {
  const next = randomPayloads(2 ** 21)
  expect(Buffer.compare(next(), next())).not.toBe(0)
})

it('the texts of benchmark commands differ, have the given length, and need no escaping in JSON', () => {
  const texts = Array.from({ length: 1_000 }, randomTexts(190))
  expect(new Set(texts).size).toBe(1_000)
  expect(texts.filter((text) => !/^[\w-]{190}$/.test(text))).toEqual([])
})
