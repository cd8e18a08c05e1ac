// A state machine that is slow to restore a snapshot. The node has to wait for it, but logs warnings.
import { expect, it } from 'vitest'
import { sha256 } from '../../../../src/codec/sha256.js'
import type { StoredSnapshot } from '../../../../src/interfaces/snapshot-store.js'
import { restore } from '../../../../src/node/snapshots/restore-state.js'
import { TestClock, settle } from '../../../support/test-cluster.js'

const meta = { lastIncludedIndex: 7, lastIncludedTerm: 1, lastIncludedTimestamp: 0, configurationIndex: 1 }
const digest = sha256(new Uint8Array())
const snapshot = { meta, sizeBytes: 0, digest, async *read() {} } as unknown as StoredSnapshot

it('a slow restore is logged after 20 s, then at doubling intervals until it finishes', async () => {
  const clock = new TestClock()
  const lines: unknown[] = []
  const nothing = () => undefined
  const logger = { debug: nothing, info: nothing, error: nothing, warn: (fields: object) => void lines.push(fields) }
  let finish = (): void => undefined
  const stateMachine = {
    apply: nothing,
    async *snapshot() {},
    restore: () => new Promise<void>((resolve) => (finish = resolve)),
  }
  const restored = restore({ id: 'a', clock, logger, stateMachine }, snapshot, {
    consequence: 'nothing',
    onProgress: nothing,
  })
  await clock.run(19_999)
  expect(lines).toEqual([])
  await clock.run(60_000)
  expect(lines).toEqual(
    [20_000, 60_000].map((tookMs) => ({ node: 'a', index: 7, tookMs, doneBytes: 0, totalBytes: 0 })),
  )
  finish()
  expect(await restored).toBe(snapshot)
  await settle()
  await clock.run(200_000)
  expect(lines).toHaveLength(2)
})
