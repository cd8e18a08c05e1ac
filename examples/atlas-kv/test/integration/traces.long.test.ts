// Servers of Atlas KV that send their traces to a collector.
import { afterEach, expect, test, vi } from 'vitest'
import { OtlpReceiver } from '../support/otlp-receiver.js'
import { AtlasCluster, cleanUp } from './atlas-process.js'

afterEach(async () => {
  vi.unstubAllEnvs()
  await cleanUp()
})

test("an HTTP write on a follower produces one trace across the nodes, as a child of the client's span", async () => {
  const receiver = new OtlpReceiver()
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', await receiver.listen())
  vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'deployment.environment=test')
  const cluster = await AtlasCluster.start(['--trace-messages'])
  const leader = await cluster.leader()
  const follower = cluster.nodes.find(({ id }) => id !== leader)!
  const traceId = '0af7651916cd43dd8448eb211c80319c'
  const client = 'b7ad6b7169203331'
  const answer = await fetch(`http://127.0.0.1:${follower.http}/kv/name`, {
    method: 'PUT',
    body: JSON.stringify({ value: 'Alice' }),
    headers: { traceparent: `00-${traceId}-${client}-01` },
  })
  expect(answer.status).toBeLessThan(300)
  await answer.arrayBuffer()
  // A server flushes its remaining spans on exit.
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id, 'SIGTERM')))
  await receiver.close()

  const spans = receiver.spans.filter((span) => span.traceId === traceId)
  const nodeOf = (name: string): unknown => spans.find((span) => span.name === name)?.resource['service.instance.id']
  expect([nodeOf('raft.session'), nodeOf('raft.lead')]).toEqual([follower.id, leader])
  expect(spans.find(({ parentSpanId }) => parentSpanId === client)?.name).toBe('raft.session')
  const ids = new Set(spans.map(({ spanId }) => spanId))
  expect(spans.filter(({ parentSpanId }) => parentSpanId !== client && !ids.has(parentSpanId))).toEqual([])
  expect(spans[0]?.resource).toMatchObject({ 'service.name': 'atlas-kv', 'deployment.environment': 'test' })
  expect(receiver.spans.some(({ name }) => name === 'raft.heartbeat')).toBe(true)
  expect([...receiver.paths]).toEqual(['POST /v1/traces'])
}, 180_000)

test('the sampler in OTEL_TRACES_SAMPLER decides which writes are traced', async () => {
  const receiver = new OtlpReceiver()
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', await receiver.listen())
  vi.stubEnv('OTEL_TRACES_SAMPLER', 'parentbased_traceidratio')
  vi.stubEnv('OTEL_TRACES_SAMPLER_ARG', '0')
  const cluster = await AtlasCluster.start()
  await cluster.leader()
  const sampled = '1'.repeat(32)
  for (const headers of [{}, { traceparent: `00-${sampled}-${'2'.repeat(16)}-01` }]) {
    const url = `http://127.0.0.1:${cluster.nodes[0]!.http}/kv/name`
    const answer = await fetch(url, { method: 'PUT', body: JSON.stringify({ value: 'Alice' }), headers })
    expect(answer.status).toBeLessThan(300)
    await answer.arrayBuffer()
  }
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id, 'SIGTERM')))
  await receiver.close()

  expect(new Set(receiver.spans.map(({ traceId }) => traceId))).toEqual(new Set([sampled]))
}, 180_000)
