// The gauges that the alerts on credentials and delays read.
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, onTestFinished, test } from 'vitest'
import { samplesIn } from '../../support/samples.js'
import { TestCluster } from '../../support/test-cluster.js'

test("metrics report a certificate's dates, refused credentials and each cause's delays, in seconds", async () => {
  const register = new Registry()
  const cluster = new TestCluster({ ids: ['a'] })
  onTestFinished(() => cluster.stop())
  const credentialStatus = () => ({
    certificate: { expiresAtMs: 9_000, renewAtMs: 8_000 },
    refusals: [{ peer: 'b', address: 'b:1', reason: 'it refused our secret' }],
  })
  const transport = Object.assign(cluster.network.transport('a'), { credentialStatus })
  const node = cluster.make('a', { transport, instrumentation: [prometheusInstrumentation({ register })] })
  const { clock } = await cluster.start()
  await cluster.settled(node.read(() => new Promise<void>((resolve) => clock.schedule(clock.now() + 100, resolve))))

  expect(Object.fromEntries(samplesIn(await register.metrics()))).toMatchObject({
    'raft_certificate_expiry_timestamp_seconds{node="a"}': 9,
    'raft_certificate_renewal_timestamp_seconds{node="a"}': 8,
    'raft_credential_refusals{node="a"}': 1,
    'raft_delay_longest_seconds{cause="query",node="a"}': 0.1,
    'raft_delay_busy_ratio{cause="query",node="a"}': 0.02,
    'raft_delay_longest_seconds{cause="apply",node="a"}': 0,
  })
})
