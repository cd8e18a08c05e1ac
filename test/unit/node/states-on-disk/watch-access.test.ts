// A part that uses another part with a custom `disk` is reported, because the node can't record what it reads.
import { describe, expect, it } from 'vitest'
import { watchAccess } from '../../../../src/node/states-on-disk/watch-access.js'
import { DiskCluster, gate } from './disk-cluster.js'

describe('a part with a custom disk', () => {
  it.each(['memory', 'y'] as const)(
    "the first use of a custom state on disk by the apply of the part '%s' is logged once, and the node continues",
    async (reader) => {
      const cluster = new DiskCluster()
      const run = await cluster.start()
      const seen: number[] = []
      run[reader].onApply = () => void seen.push(run.x.total)
      await cluster.add(run, 'x', 5)
      cluster.lines.length = 0
      for (const by of [1, 2]) await cluster.add(run, reader, by)
      expect(cluster.lines).toEqual([expect.stringContaining("Another part's apply uses this state")])
      expect([seen, run.fatal]).toEqual([[5, 5], []])
    },
  )

  it('a state on disk that reads a part in memory, or is queried while another part awaits, logs nothing and survives a crash', async () => {
    const cluster = new DiskCluster()
    const start = async () => {
      const run = cluster.make()
      run.x.onApply = () => void (run.x.total += run.memory.total)
      await run.node.start()
      return run
    }
    const first = await start()
    await cluster.add(first, 'memory', 10)
    cluster.lines.length = 0
    await cluster.addDurably(first, 'x', 1)
    const { wait, release } = gate()
    first.memory.onApply = wait
    const adding = first.node.propose({ part: 'memory', command: 100 })
    await cluster.until(() => first.memory.total === 110)
    expect(first.x.total).toBe(11)
    release()
    await cluster.settled(adding)
    await cluster.add(first, 'x', 1)
    await cluster.add(first, 'memory', 1_000)
    expect(cluster.lines).toEqual([])
    await cluster.crash(first)
    expect(await cluster.totals(await start())).toEqual([122, 0, 1_110])
  })
})

describe('watchAccess', () => {
  class Sample {
    field = 1
    #hidden = 2

    get hidden(): number {
      return this.#hidden
    }

    set hidden(value: number) {
      this.#hidden = value
    }

    sum(): number {
      return this.field + this.#hidden
    }
  }

  it('watched fields, accessors and methods work as before, and keep their new values when the watch ends', () => {
    const sample = new Sample()
    const properties: string[] = []
    const unwatch = watchAccess(sample, (property) => properties.push(property))
    sample.field = 10
    expect([sample.hidden, sample.sum(), Object.keys(sample)]).toEqual([2, 12, ['field']])
    expect(properties).toEqual(['hidden', 'sum', 'field'])
    sample.hidden = 20
    unwatch()
    expect(sample.sum()).toBe(30)
    expect(Object.getOwnPropertyDescriptors(sample)).toEqual(Object.getOwnPropertyDescriptors({ field: 10 }))
  })

  it('watchAccess leaves a frozen state machine unchanged', () => {
    const sample = Object.freeze(new Sample())
    watchAccess(sample, () => expect.unreachable())()
    expect(sample.sum()).toBe(3)
  })
})
