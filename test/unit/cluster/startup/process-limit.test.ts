// A process that can't register because the cluster has reached its limit of processes.
// @module-tag slow
import { expect, it, onTestFinished, vi } from 'vitest'
import { Processes } from '../../../../src/cluster/state/processes.js'
import { EngineCluster } from '../engine-cluster.js'

it('a process that is refused at the limit of processes warns of it, but not for each attempt', async () => {
  const refusals = vi.spyOn(Processes.prototype, 'apply').mockReturnValue({ type: 'full' })
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} }
  const cluster = new EngineCluster(['a'], { logger })
  onTestFinished(() => cluster.stop())
  const { cluster: local } = await cluster.start('a')
  local
    .lock('report')
    .tryAcquire()
    .catch(() => {})
  await cluster.run(3_000)
  expect(refusals.mock.calls.length).toBeGreaterThan(2)
  const fields = { node: 'a', reason: 'the cluster has reached its limit of processes' }
  expect(logger.warn.mock.calls).toEqual([[fields, 'This process is not part of the cluster yet']])
})
