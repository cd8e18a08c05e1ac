// The report of `bench:peers --regions`, from made-up measurements.
import { describe, expect, it } from 'vitest'
import type { Load } from '../../../../benchmarks/src/measure/load.js'
import { failureLines, regionTables, regionTargets } from '../../../../benchmarks/src/peers/regions/report.js'
import { REGION_WORKLOADS, type RegionMeasurement } from '../../../../benchmarks/src/peers/regions/rounds.js'

const FAR_WRITE = REGION_WORKLOADS.find(({ type, member }) => type === 'lone write' && member === 'c')!
const FAR_LARGE = REGION_WORKLOADS.find(({ bytes, member }) => bytes === 16_000 && member === 'c')!

function load(figures: Partial<Load>): Load {
  return {
    operations: 1,
    perSecond: 1,
    p50Us: 1,
    p99Us: 1,
    p999Us: 1,
    stallMs: 0,
    failed: 0,
    failure: null,
    ...figures,
  }
}

describe('the report of bench:peers --regions', () => {
  it.each([
    { figures: { p50Us: 167_000 }, verdict: 'GOAL' },
    { figures: { p50Us: 168_000 }, verdict: 'MISS' },
    { figures: { p50Us: 0, operations: 0 }, verdict: 'MISS' },
  ])('a far write with $figures is a $verdict against the minimum of 152 ms', ({ figures, verdict }) => {
    const measurement: RegionMeasurement = { system: 'map', workload: FAR_WRITE, load: load(figures), elections: 0 }
    expect(regionTargets([measurement], [2, 150, 150])).toMatchObject([{ verdict }])
  })

  it("the regions report divides a layer's throughput by that of RaftNode", () => {
    const measurements: RegionMeasurement[] = [
      { system: 'RaftNode', workload: FAR_LARGE, load: load({ perSecond: 100 }), elections: 0 },
      { system: 'map', workload: FAR_LARGE, load: load({ perSecond: 30 }), elections: 0 },
    ]
    expect(regionTargets(measurements, [80, 80, 80])).toMatchObject([
      { name: 'map-16kB-far-in-RaftNode', figure: 0.3, verdict: 'MISS' },
    ])
  })

  it('the regions report shows the failed calls and elections of a single bad round', () => {
    const good: RegionMeasurement = { system: 'map', workload: FAR_LARGE, load: load({}), elections: 0 }
    const failing = (failed: number) => load({ failed, failure: 'timed out' })
    const measurements = [good, { ...good, load: failing(3), beside: failing(1), elections: 2 }, good]

    const { columns, rows } = regionTables(measurements, [80, 80, 80]).at(-1)!
    expect(['failed', 'elections'].map((name) => rows[0]![columns.indexOf(name)])).toEqual([4, 2])
    expect(failureLines(measurements)).toEqual(['4 calls failed (map, throughput on c, 16000 B), such as: timed out'])
  })
})
