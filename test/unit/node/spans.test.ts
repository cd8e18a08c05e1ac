// The spans that a node reports to its instrumentation. Each message takes 1 ms, and writes take no time.
import type { Instrumentation } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { SpanTree } from '../../support/span-tree.js'
import { bytes, TestCluster } from '../../support/test-cluster.js'

async function traced() {
  let now = (): number => 0
  const tree = new SpanTree(() => now())
  const cluster = new TestCluster({ options: { instrumentation: [tree.instrumentation] } })
  now = () => cluster.clock.now()
  await cluster.start()
  tree.spans.length = 0
  cluster.network.sent.length = 0
  const run = async <T>(work: Promise<T>): Promise<T> => {
    work.catch(() => undefined)
    await cluster.clock.run(200)
    return work
  }
  return { cluster, tree, run, follower: cluster.followers[0]! }
}

describe('proposal spans', () => {
  test('a proposal on the leader is traced with one span per stage', async () => {
    const { cluster, tree, run } = await traced()
    await run(cluster.leader.propose(bytes(1)))
    expect(tree.text()).toEqual([
      'raft.propose a 0..2',
      '  raft.queue a 0..0',
      '  raft.append a 0..0',
      '  raft.write a 0..0',
      '  raft.commit a 0..2',
      '  raft.replicate a to b 0..2',
      '  raft.replicate a to c 0..2',
      '  raft.apply a 2..2',
    ])
    await cluster.stop()
  })

  test('a forwarded proposal is traced as one span tree across the follower and the leader', async () => {
    const { cluster, tree, run, follower } = await traced()
    await run(follower.propose(bytes(1)))
    expect(tree.text()).toEqual([
      'raft.propose b 0..4',
      '  raft.queue b 0..0',
      '  raft.append b 0..2',
      '  raft.lead a 1..3',
      '    raft.append a 1..1',
      '    raft.write a 1..1',
      '    raft.commit a 1..3',
      '    raft.replicate a to b 1..3',
      '    raft.replicate a to c 1..3',
      '    raft.apply a 3..3',
      '  raft.write b 2..2',
      '  raft.commit b 2..4',
      '  raft.apply b 4..4',
    ])
    await cluster.stop()
  })

  test('a trace context with an overlong span id is neither sent nor accepted', async () => {
    const { cluster, tree, run, follower } = await traced()
    await run(follower.propose(bytes(1)))
    const [context] = cluster.network.sent.flatMap(({ message }) => (message.type === 'traceContext' ? [message] : []))
    const next = { ...context!, number: context!.number + 1, parent: 'x'.repeat(257) }
    cluster.network.inject(follower.id, cluster.leader.id, next)
    tree.spans.length = 0
    cluster.network.sent.length = 0
    tree.carrierLength = 257
    await run(follower.propose(bytes(1)))
    expect(cluster.network.sent.filter(({ message }) => message.type === 'traceContext')).toEqual([])
    expect(tree.spans.filter(({ name }) => name === 'raft.lead')).toEqual([])
    await cluster.stop()
  })

  test("session commands batched into one proposal each get a tracing span, and the proposal's span is a child of the first command's span", async () => {
    const { cluster, tree, run, follower } = await traced()
    const session = await run(follower.openSession())
    tree.spans.length = 0
    await run(Promise.all([1, 2, 3].map((value) => session.propose(bytes(value)))))
    const above = tree.text().filter((line) => /^ {0,2}\S/.test(line))
    expect(above).toEqual([
      'raft.session b 0..4',
      '  raft.propose b 0..4',
      'raft.session b 0..4',
      'raft.session b 0..4',
    ])
    await cluster.stop()
  })

  test('a failed proposal records its error on its tracing span and on the child spans that are still open', async () => {
    const { cluster, tree, run } = await traced()
    cluster.network.isolate(cluster.leader.id)
    const written = cluster.leader.propose(bytes(1), { timeoutMs: 20 })
    await expect(run(written)).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
    const failed = tree.text().filter((line) => line.endsWith('RAFT_TIMEOUT'))
    expect(failed.map((line) => line.trim().split(' ')[0])).toEqual([
      'raft.propose',
      'raft.commit',
      'raft.replicate',
      'raft.replicate',
    ])
    await cluster.stop()
  })

  test('a proposal whose tracing span is not sampled creates no child spans on any node', async () => {
    const names: string[] = []
    const unsampled: Instrumentation = {
      name: 'unsampled',
      span: (name) => {
        names.push(name)
        return { end: () => undefined }
      },
    }
    const cluster = await new TestCluster({ options: { instrumentation: [unsampled] } }).start()
    names.length = 0
    const written = cluster.followers[0]?.propose(bytes(1))
    await cluster.clock.run(200)
    await written
    expect(names).toEqual(['raft.propose'])
    await cluster.stop()
  })

  test('an instrumentation whose span() throws is disabled, and the node keeps running', async () => {
    let calls = 0
    const broken: Instrumentation = {
      name: 'broken',
      span: () => {
        calls += 1
        throw new Error('on purpose')
      },
    }
    const lines: string[] = []
    const nothing = (): void => undefined
    const error = (_: object, message: string): void => void lines.push(message)
    const options = { instrumentation: [broken], logger: { debug: nothing, info: nothing, warn: nothing, error } }
    const cluster = await new TestCluster({ perNode: { a: options } }).start()
    const written = [cluster.node('a').propose(bytes(1)), cluster.node('a').propose(bytes(2))]
    await cluster.clock.run(200)
    expect((await Promise.all(written)).map(({ result }) => result)).toEqual([1, 3])
    expect([calls, lines]).toEqual([1, ['Instrumentation failed']])
    await cluster.stop()
  })
})
