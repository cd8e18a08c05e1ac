// Failing snapshots are visible without a logger, and don't change the node's readiness.
import { createStateMachine, diagnose } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, it } from 'vitest'
import { createRestarts } from '../replicated/restarts.js'

class Decimal {
  digits = [1]
}

it('failing snapshots are printed once, and appear in the status, diagnose and a metric until one succeeds', async () => {
  const { start, warnings } = createRestarts()
  const { exitCode } = process
  const register = new Registry()
  const machine = createStateMachine({
    initialState: { price: 0 as unknown },
    apply: (state, isPlain: boolean) => void (state.price = isPlain ? 1 : new Decimal()),
    digest: () => '',
  })
  const node = await start(machine, { instrumentation: [prometheusInstrumentation({ register })] })
  await node.propose(false)
  const reason = expect.stringContaining('state.price is a Decimal')
  for (const count of [1, 2]) {
    const error = await node.takeSnapshot().catch((thrown) => thrown)
    expect(node.status().snapshotFailure).toEqual({ count, code: error.code, reason })
  }
  expect(node.status()).toMatchObject({ ready: true, explanation: null })
  expect(diagnose([node.status()])).toMatchObject([{ kind: 'snapshotFailure', severity: 'warning', cause: reason }])
  expect(await register.metrics()).toContain('raft_snapshot_consecutive_failures{node="a"} 2')
  expect([warnings, process.exitCode]).toEqual([[reason], exitCode])

  await node.propose(true)
  await node.takeSnapshot()
  expect(node.status()).not.toHaveProperty('snapshotFailure')
  expect(diagnose([node.status()])).toEqual([])
  expect(await register.metrics()).toContain('raft_snapshot_consecutive_failures{node="a"} 0')
})
