// The parts of `bench:peers --level` that need no process: its options, the verification of reads, and the ratios.
import { MemoryLevel } from 'memory-level'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { fill, type LevelLoad, RANGE_ENTRIES, runLoad } from '../../../../benchmarks/src/cluster/level-load.js'
import { levelTables } from '../../../../benchmarks/src/peers/level/report.js'
import type { LevelRound } from '../../../../benchmarks/src/peers/level/rounds.js'
import { LEVEL_WORKLOADS } from '../../../../benchmarks/src/peers/level/systems.js'
import { parsePeersOptions } from '../../../../benchmarks/src/peers/options.js'

describe('the options of --level', () => {
  it('bench:peers --level has its own defaults for keys, rounds, durations and the results file', () => {
    const defaults = { keys: 250_000, rounds: 3, seconds: 1, warmUpSeconds: 1.5, json: 'data/bench/peers-level.json' }
    expect(parsePeersOptions(['--level'])).toMatchObject(defaults)
  })

  it.each([
    { args: ['--level', '--only', 'etcd'], says: /leave out --only/ },
    { args: ['--keys', '1000'], says: /only with --level/ },
    { args: ['--level', '--keys', '99'], says: /--keys is '99'/ },
  ])('parsePeersOptions rejects $args with an explanation', ({ args, says }) => {
    expect(() => parsePeersOptions(args)).toThrow(says)
  })
})

describe('runLoad', () => {
  afterEach(() => void vi.restoreAllMocks())

  /**
   * Fills a database, applies `change`, and runs a benchmark load that always reads the first key. The mocked clock
   * advances by 1 ms on each call.
   */
  async function run(operation: LevelLoad['operation'], change: (db: MemoryLevel<string, Buffer>) => Promise<unknown>) {
    const db = new MemoryLevel<string, Buffer>({ valueEncoding: 'buffer' })
    await fill(db, RANGE_ENTRIES)
    await change(db)
    let now = 0
    vi.spyOn(performance, 'now').mockImplementation(() => now++)
    vi.spyOn(Math, 'random').mockReturnValue(0)
    return runLoad(db, { operation, callers: 1, isSeparate: false, keys: RANGE_ENTRIES, seconds: 0.001 })
  }

  it.each(['get', 'range'] as const)(
    'the %s load of the Level benchmark succeeds when the database returns the values that were written',
    async (operation) => {
      expect(await run(operation, async () => {})).toMatchObject({ operations: 1, failed: 0 })
    },
  )

  it.each(['get', 'range'] as const)(
    "the %s load of the Level benchmark fails when the database returns another key's value",
    async (operation) => {
      const swapped = run(operation, async (db) => db.put('key:000000000000', (await db.get('key:000000000001'))!))
      await expect(swapped).rejects.toThrow('returned a wrong result')
    },
  )

  it('the range load of the Level benchmark fails when a range lacks its last key', async () => {
    await expect(run('range', (db) => db.del('key:000000000099'))).rejects.toThrow('returned a wrong result')
  })
})

describe('levelTables', () => {
  const round = (operations: number, cpuUs: number): LevelRound => {
    return { operations, perSecond: operations, p50Us: 10, p99Us: 20, failed: 0, failure: null, cpuUs }
  }
  const etcd = [1, 2].map(() => ({ ...round(100, 100), clientCpuUs: 60 }))
  const taken = LEVEL_WORKLOADS.map((workload) => {
    const ours = workload.isSeparate ? [round(100, 60), round(200, 30)] : [round(900, 10), round(900, 10)]
    return { workload, rounds: workload.system === 'etcd' ? etcd : ours }
  })

  it("the Level benchmark report computes ratios from the totals of all rounds, both without and with the CPU time of etcd's client", () => {
    const row = ['get', 64, 'helios-raft, follower, separate calls', 1.5, '1.0..2.0', 1, 1, 0.4, 0.25]
    expect(levelTables(taken).tables[1]?.rows).toContainEqual(row)
  })

  it("the Level benchmark's main figures use calls made in separate macrotasks, and exclude the CPU time of etcd's client", () => {
    expect(levelTables(taken).figures).toEqual({
      'replicated-level-in-etcd-put-at-64': 1.5,
      'processor-time-replicated-level-in-etcd-put-at-64': 0.4,
      'replicated-level-in-etcd-get-at-64': 1.5,
      'processor-time-replicated-level-in-etcd-get-at-64': 0.4,
      'replicated-level-in-etcd-range-at-64': 1.5,
    })
  })
})
