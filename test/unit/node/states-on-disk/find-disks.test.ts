// How a node finds the states on disk in a state machine, and the mistakes that it reports.
import { combine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Counter, DiskCluster, DiskCounter, Medium } from './disk-cluster.js'

const onDisk = (): DiskCounter => new DiskCounter(new Medium())

function wrapped(inner: ReturnType<typeof combine<any>>, more: object) {
  const { apply, version } = inner
  const bound = { beforePropose: inner.beforePropose?.bind(inner), snapshot: inner.snapshot.bind(inner) }
  return { apply, version, ...bound, restore: inner.restore.bind(inner), ...more } as typeof inner
}

describe('finding states on disk', () => {
  it('a state on disk in a nested combine() is named by its path, and survives a checkpoint and a restart', async () => {
    const cluster = new DiskCluster(['a'], { snapshot: { trailingEntries: 0 } })
    const medium = new Medium()
    const start = async () => {
      const parts = { orders: new DiskCounter(medium), carts: new Counter() }
      return {
        parts,
        ...(await cluster.start('a', { stateMachine: combine({ shop: combine(parts), other: new Counter() }) })),
      }
    }
    const a = await start()
    for (const part of ['orders', 'carts']) await cluster.add(a, 'shop', { part, command: 3 } as never)
    await cluster.settled(a.node.takeSnapshot())
    await cluster.stop(a)
    const { node, parts } = await start()
    expect(node.status().statesOnDisk?.map(({ name }) => name)).toEqual(['shop/orders'])
    expect([parts.orders.total, parts.orders.calls, parts.carts.total]).toEqual([3, ['open'], 3])
  })

  it("a wrapper around a combined state machine can commit to disk if it exposes that state machine's `disk` property", async () => {
    const cluster = new DiskCluster()
    const inner = combine({ x: new DiskCounter(cluster.disk().x) })
    const a = await cluster.start('a', { stateMachine: wrapped(inner, { disk: inner.disk }) })
    await cluster.addDurably(a, 'x', 3)
    expect(cluster.disk().x.total).toBe(3)
  })

  it("commands are refused before they reach the log if a wrapper hides its state machine's `disk` property", async () => {
    const cluster = new DiskCluster()
    const a = await cluster.start('a', { stateMachine: wrapped(combine({ x: onDisk() }), {}) })
    await expect(cluster.add(a, 'x', 3)).rejects.toThrow(/must pass its `disk` on unchanged/)
    expect(a.fatal).toEqual([])
  })

  it('a node fails to start if a wrapper modifies the `disk` property of a combined state machine', async () => {
    const inner = combine({ x: onDisk() })
    const stateMachine = wrapped(inner, { disk: { ...inner.disk, close() {} } })
    await expect(new DiskCluster().start('a', { stateMachine })).rejects.toThrow(/commit separately/)
  })

  it("a second node fails with RAFT_LOCKED on a state on disk that another node has open, and doesn't close it", async () => {
    const x = onDisk()
    const stateMachine = combine({ x })
    await new DiskCluster().start('a', { stateMachine })
    await expect(new DiskCluster().start('a', { stateMachine })).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
    expect(x.calls).toEqual(['open'])
  })

  it.each([
    ['a path', '/var/lib/shop'],
    ['null', null],
    [
      'a database',
      new (class {
        open = () => expect.fail('opened')
        close() {}
      })(),
    ],
  ])('a state machine whose `disk` property is %s is not treated as a state on disk', async (_, disk) => {
    const { node } = await new DiskCluster().start('a', {
      stateMachine: Object.assign(new Counter(), { disk }) as never,
    })
    expect(node.status()).not.toHaveProperty('statesOnDisk')
  })

  it('combine() refuses a state machine whose `disk` property lacks a required method', () => {
    const x = Object.assign(new Counter(), { disk: { open: () => [], commit() {} } })
    expect(() => combine({ x: x as never })).toThrow("the disk of the part 'x' has no method 'close'")
  })

  it.each([
    [['..'], /don't end it with a dot/],
    [['data', 'Data'], /would share a folder/],
  ])(
    'combine() refuses the names %j for states on disk, because they are unsuitable as folder names',
    (names, text) => {
      expect(() => combine(Object.fromEntries(names.map((name) => [name, onDisk()])))).toThrow(text)
    },
  )

  it.each([
    ['returns nothing', () => undefined, 'RAFT_STATE_MACHINE', /disk.open returned undefined/],
    ['returns text', () => ['AQ=='], 'RAFT_STATE_MACHINE', /disk.open returned an array with a string/],
    [
      'throws',
      () => Promise.reject(new Error('not open', { cause: new Error('held') })),
      'RAFT_STORAGE',
      /not open: held/,
    ],
  ])("a node fails to start, and closes the state, if the state's disk.open %s", async (_, open, code, text) => {
    const { node, x } = new DiskCluster().make()
    Object.assign(x.disk, { open })
    await expect(node.start()).rejects.toMatchObject({ code, message: expect.stringMatching(text) })
    expect(x.calls).toEqual(['close'])
  })
})
