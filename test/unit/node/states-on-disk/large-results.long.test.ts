// The record of each disk commit (receipt) includes the results of session commands. Startup reads all receipts into
// memory, so large results must not accumulate in them.
import { expect, it } from 'vitest'
import { MAX_RESULT_BYTES_IN_RECEIPTS } from '../../../../src/node/rules/disk-rules.js'
import { DiskCluster, DiskCounter } from './disk-cluster.js'

const RESULT_BYTES = MAX_RESULT_BYTES_IN_RECEIPTS / 16

it('large results of session commands trigger a checkpoint, so that their stored copies (receipts) are deleted even if the log is small and uncompacted', async () => {
  const cluster = new DiskCluster()
  const { x: medium } = cluster.disk()
  const counter = new DiskCounter(medium)
  const count = counter.apply
  const apply = (command: number, context: { index: number }) =>
    new Uint8Array(RESULT_BYTES).fill(Number(count(command, context)))
  const a = await cluster.start('a', { stateMachine: Object.assign(counter, { apply }) })
  const session = await cluster.settled(a.node.openSession())
  let mostBytes = 0
  for (let sent = 0; sent < 40; sent++) {
    await cluster.settled(session.propose(1))
    await cluster.clock.run(200)
    mostBytes = Math.max(
      mostBytes,
      [...medium.receipts.values()].reduce((sum, { length }) => sum + length, 0),
    )
  }
  expect(mostBytes).toBeLessThan(MAX_RESULT_BYTES_IN_RECEIPTS + 2 * RESULT_BYTES)
  await cluster.crash(a)
  const again = new DiskCounter(medium)
  const { node } = await cluster.start('a', { stateMachine: again })
  expect([(await cluster.settled(node.read(() => again.total))).value, again.applied]).toEqual([40, []])
})
