// The report of `bench:peers --regions`, from made-up measurements.
import { describe, expect, it } from 'vitest'
import type { Load } from '../../../../benchmarks/src/measure/load.js'
import { failureLines, regionFigures, regionTables } from '../../../../benchmarks/src/peers/regions/report.js'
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
    { figures: { p50Us: 152_000 }, ratio: 1 },
    { figures: { p50Us: 190_000 }, ratio: 1.25 },
    { figures: { p50Us: 0, operations: 0 }, ratio: Number.NaN },
  ])('a far write with $figures takes $ratio times the minimum of 152 ms', ({ figures, ratio }) => {
    const measurement: RegionMeasurement = { system: 'map', workload: FAR_WRITE, load: load(figures), elections: 0 }
    expect(regionFigures([measurement], [2, 150, 150])).toEqual({ 'map-far-write-in-minimum': ratio })
  })

  it("the regions report divides a layer's throughput by that of RaftNode", () => {
    const measurements: RegionMeasurement[] = [
      { system: 'RaftNode', workload: FAR_LARGE, load: load({ perSecond: 100 }), elections: 0 },
      { system: 'map', workload: FAR_LARGE, load: load({ perSecond: 30 }), elections: 0 },
    ]
    expect(regionFigures(measurements, [80, 80, 80])).toEqual({ 'map-16kB-far-in-RaftNode': 0.3 })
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
