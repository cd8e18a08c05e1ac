// NodeLog is idle only when no write or read is using the store. Otherwise a stop would close the store while it is in
// use.
import { expect, test } from 'vitest'
import { NodeLog } from '../../../../src/node/log/node-log.js'
import { settle, TestLogStore } from '../../../support/test-cluster.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

test.each([
  ['write', (log: NodeLog) => void log.reset({ index: 1, term: 1 })],
  ['compaction', (log: NodeLog) => log.compact(1)],
])('NodeLog.idle() does not resolve while a %s is using the log store', async (_what, use) => {
  const store = new TestLogStore()
  await store.open()
  store.isHeld = true
  let end = () => {}
  store.compact = () => new Promise((resolve) => (end = resolve))
  const runtime = new FakeRuntime({ logStore: store })
  const log = new NodeLog(runtime, 0, undefined)
  use(log)
  let isIdle = false
  void log.idle().then(() => (isIdle = true))
  await settle()
  expect(isIdle).toBe(false)
  store.release()
  end()
  await settle()
  expect([isIdle, runtime.failures]).toEqual([true, []])
})
