// The README's state machine programs run unmodified. Its first program is covered by `npm run takeover`.
import { afterEach, expect, it } from 'vitest'
import { cleanUp, run, samplesOf } from './samples.js'

afterEach(cleanUp)

it("the README's three-node sample replicates a counter", async () => {
  expect(await run(samplesOf('README.md'), ['three-nodes.mjs'])).toEqual({ code: 0, printed: '2 5\n' })
})

it("the README's counter passes the state machine conformance suite", async () => {
  const { code, printed } = await run(samplesOf('README.md'), ['--test', 'counter.test.mjs'])
  expect(code, printed).toBe(0)
  expect(Number(/^# pass (\d+)$/m.exec(printed)?.[1])).toBeGreaterThan(5)
})
