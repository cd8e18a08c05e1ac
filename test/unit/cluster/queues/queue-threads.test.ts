// Messages from a worker thread to the main thread.
import { expect, it, onTestFinished } from 'vitest'
import { Threads } from '../../../../src/cluster/queues/threads.js'
import { TestClock } from '../../../support/test-cluster.js'

const STEPS = 200_000
const MODULE = `export default ({ data, progress }) => {
  for (let step = 1; step <= data; step++) progress(step)
  return new Promise(() => {})
}`

it('progress reports from a tight loop in a worker thread are throttled, and the last one is delivered', async () => {
  const threads = new Threads(new URL(`data:text/javascript,${encodeURIComponent(MODULE)}`), new TestClock())
  onTestFinished(() => threads.close())
  let heard = 0
  await new Promise<void>((resolve, reject) => {
    const progress = (step: unknown): void => {
      heard += 1
      if (step === STEPS) resolve()
    }
    const { signal } = new AbortController()
    threads.run({ id: 'x', data: STEPS, attempt: 1, token: 1, signal, progress }).catch(reject)
  })
  expect(heard).toBeLessThan(STEPS / 20)
})
