// Spans as the OpenTelemetry SDK records them.
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import {
  InMemorySpanExporter,
  type ReadableSpan,
  type Sampler,
  SimpleSpanProcessor,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { PacedClock } from '../../support/paced-clock.js'

// Propagates the active span across promises. The global provider has no exporter.
beforeAll(() => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager())
  trace.setGlobalTracerProvider(new TracerProvider())
})
afterAll(() => {
  context.disable()
  trace.disable()
})

const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))

async function traced(sampler?: Sampler) {
  const exporter = new InMemorySpanExporter()
  const spanProcessors = [new SimpleSpanProcessor({ exporter })]
  const tracer = new TracerProvider({ spanProcessors, ...(sampler && { sampler }) }).getTracer('test')
  const network = new MemoryNetwork()
  const clock = new PacedClock()
  const nodes = bootstrap.map(({ id }) => {
    const stateMachine = { apply: (text: string) => text.length, async *snapshot() {}, async restore() {} }
    const instrumentation = [openTelemetryInstrumentation({ tracer })]
    const options = { id, bootstrap, stateMachine, instrumentation, clock, transport: network.transport(id) }
    return new RaftNode<string, number>({ ...options, ...memoryStorage() })
  })
  onTestFinished(() => Promise.all(nodes.map((node) => node.stop({ transferMs: 0 }))).then(() => undefined))
  await Promise.all(nodes.map((node) => node.start().then(() => node.ready({ timeoutMs: 10_000 }))))
  const follower = nodes.find((node) => !node.isLeader)!
  const leader = nodes.find((node) => node.isLeader)!
  return { exporter, tracer, nodes, follower, leader }
}

/** Formats the spans as an indented tree of names and node ids. */
function treeOf(spans: readonly ReadableSpan[], parent?: string, depth = 0): string[] {
  const below = spans.filter(({ parentSpanContext }) => parentSpanContext?.spanId === parent)
  return below.flatMap((span) => {
    const line = `${'  '.repeat(depth)}${span.name} ${span.attributes['raft.node'] ?? ''}`.trimEnd()
    return [line, ...treeOf(spans, span.spanContext().spanId, depth + 1)]
  })
}

describe('openTelemetryInstrumentation', () => {
  test('a write proposed on a follower produces one OpenTelemetry trace across the nodes', async () => {
    const { exporter, tracer, nodes, follower, leader } = await traced()
    exporter.reset()
    await tracer.startActiveSpan('request', async (span) => {
      await follower.propose('hello')
      span.end()
    })
    await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
    const spans = exporter.getFinishedSpans()
    const request = spans.find(({ name }) => name === 'request')!
    const ofRequest = spans.filter((span) => span.spanContext().traceId === request.spanContext().traceId)
    const tree = treeOf(ofRequest)
    expect(tree.slice(0, 2)).toEqual(['request', `  raft.propose ${follower.id}`])
    expect(tree).toContain(`    raft.lead ${leader.id}`)
    expect(tree.filter((line) => line === `      raft.replicate ${leader.id}`)).toHaveLength(2)
    expect(tree).toContain(`      raft.commit ${leader.id}`)
    expect(tree).toHaveLength(ofRequest.length)
  })

  test("a failed proposal sets the span's error status and records the exception", async () => {
    const { exporter, leader } = await traced()
    exporter.reset()
    const failure = leader.propose('x', { ifTerm: 99 })
    await expect(failure).rejects.toMatchObject({ code: 'RAFT_LEADERSHIP_LOST' })
    const whole = exporter.getFinishedSpans().find(({ name }) => name === 'raft.propose')
    expect(whole?.status).toMatchObject({ code: 2, message: expect.stringMatching(/only in term 99/) })
    expect(whole?.events[0]?.attributes?.['exception.message']).toMatch(/only in term 99/)
  })

  test('an unsampled proposal creates at most one span and exports none', async () => {
    const asked: string[] = []
    const none = new TraceIdRatioBasedSampler(0)
    const { exporter, tracer, follower } = await traced({
      shouldSample: (_, __, name) => {
        asked.push(name)
        return none.shouldSample(_, __)
      },
      toString: () => 'none',
    })
    asked.length = 0
    await follower.propose('hello')
    expect(asked).toEqual(['raft.propose'])
    asked.length = 0
    await tracer.startActiveSpan('request', () => follower.propose('below a span that is left out'))
    expect(asked).toEqual(['request'])
    expect(exporter.getFinishedSpans()).toEqual([])
  })

  test.each([
    [{ tracer: {} }, /tracer has no method 'startSpan'/],
    [{ perMessage: 1 }, /perMessage is 1: use true or false/],
    [{ sampler: 1 }, /'sampler' is not an option of openTelemetryInstrumentation|sampler/],
  ])('openTelemetryInstrumentation rejects the options %j', (options, message) => {
    expect(() => openTelemetryInstrumentation(options as never)).toThrow(message)
  })
})
