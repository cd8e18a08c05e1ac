// Ratios and verdicts computed from fixed measurements. No system is started.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { CAN_PAUSE } from '../../../../benchmarks/src/cluster/systems.js'
import {
  COMPARISONS,
  type Comparison,
  comparisonName,
  type Selection,
  selected,
  type SystemName,
  systemsOf,
  targetOf,
  type Workload,
  workloadName,
  workloadsOf,
} from '../../../../benchmarks/src/peers/comparisons.js'
import { compare, verdicts } from '../../../../benchmarks/src/peers/figures.js'
import { peersReport } from '../../../../benchmarks/src/peers/report.js'
import { targetLine } from '../../../../benchmarks/src/report/targets.js'
import { markdown } from '../../../../benchmarks/src/report/report.js'
import type { WorkloadResults } from '../../../../benchmarks/src/peers/one-system.js'
import { tempDirectory } from '../../../support/temp-directory.js'

const workload: Workload = { operation: 'set', callers: 64, pipeline: 1 }
const comparison: Comparison = { ours: 'atlas', theirs: 'etcd', workload, bounds: [1.2, 1.5] }
const ALL: Selection = { only: [], systems: [], rows: [], checkouts: [] }

function taken(system: SystemName, ...rates: readonly number[]): WorkloadResults {
  const rounds = rates.map((perSecond) => ({
    operations: perSecond,
    perSecond,
    p50Us: 50,
    p99Us: 500,
    p999Us: 900,
    failed: 1,
    failure: null,
    used: { cpuUs: 20, readsAndWrites: 0.25 },
  }))
  return { system, workload, rounds, systemCalls: 0.5, why: system === 'atlas' ? 'its leader hashes' : null }
}

function costing(cpuUs: number, of: WorkloadResults): WorkloadResults {
  return { ...of, rounds: of.rounds.map((round) => ({ ...round, used: { ...round.used, cpuUs } })) }
}

describe('compare', () => {
  it('a benchmark comparison of two systems uses the median of the per-round throughput ratios, because machine speed drifts', () => {
    // The ratio of the medians would be 200 / 100.
    const [compared] = compare([comparison], [taken('atlas', 100, 200, 900), taken('etcd', 100, 40, 300)])
    expect(compared?.throughput).toEqual({ median: 3, lowest: 1, highest: 5 })
  })

  it('a benchmark comparison of two systems prints whether the throughput goal was met, and explains a missed goal', () => {
    const lines = (rate: number) =>
      verdicts(compare([comparison], [costing(28, taken('atlas', rate)), taken('etcd', 10)])).map(targetLine)
    const why = '# an operation takes 28 µs of processor time on our servers and 20 µs on theirs; its leader hashes'
    expect(lines(15)).toEqual(['GOAL throughput-atlas-in-etcd-set-at-64 1.5 1.2 1.5'])
    expect(lines(14)).toEqual([`FLOOR throughput-atlas-in-etcd-set-at-64 1.4 1.2 1.5 ${why}`])
    expect(lines(11)).toEqual([`MISS throughput-atlas-in-etcd-set-at-64 1.1 1.2 1.5 ${why}`])
  })

  it('a benchmark comparison that has no performance target is reported without a pass or fail verdict', () => {
    const told = compare([{ ours: 'atlas', theirs: 'etcd', workload }], [taken('atlas', 1), taken('etcd', 10)])
    expect(told).toHaveLength(1)
    expect(verdicts(told)).toEqual([])
  })

  it('a benchmark comparison gets the failing verdict MISS if one of its two systems was not measured', () => {
    expect(verdicts(compare([comparison], [taken('atlas', 1)]))).toMatchObject([{ verdict: 'MISS' }])
  })
})

describe('COMPARISONS', () => {
  it('every benchmark comparison between two systems has a unique name', () => {
    expect(new Set(COMPARISONS.map(comparisonName)).size).toBe(COMPARISONS.length)
  })

  it('selecting a system by name selects every benchmark comparison that involves that system', () => {
    expect(systemsOf(selected({ ...ALL, only: ['redis'] }, []))).toEqual(['atlas', 'redis'])
    expect(systemsOf(selected({ ...ALL, only: ['atlas'] }, []))).toEqual(['etcd', 'atlas', 'bare-server', 'redis'])
    expect(selected(ALL, [])).toEqual(COMPARISONS)
  })

  it('benchmark comparisons that involve an unavailable system are skipped', () => {
    expect(systemsOf(selected({ ...ALL, only: ['etcd', 'redis'] }, ['etcd']))).toEqual(['atlas', 'redis'])
    expect(systemsOf(selected({ ...ALL, only: ['dragonboat'] }, ['dragonboat']))).toEqual([])
  })

  it("selecting systems, a load and another checkout compares that checkout with the peer and with this one, and only this checkout's ratio has a target", () => {
    const other = join(tempDirectory('helios-checkout-'), 'old')
    mkdirSync(join(other, 'dist'), { recursive: true })
    writeFileSync(join(other, 'dist/index.js'), '')
    const rows = ['propose-at-64']
    const chosen = selected({ only: [], systems: ['helios-wal', 'dragonboat'], rows, checkouts: [other] }, [])
    expect(systemsOf(chosen)).toEqual(['helios-wal', 'helios-wal@old', 'dragonboat'])
    expect(chosen.map((each) => [comparisonName(each), targetOf(each)?.floor])).toEqual([
      ['helios-wal-in-dragonboat-propose-at-64', 1],
      ['helios-wal@old-in-dragonboat-propose-at-64', undefined],
      ['helios-wal-in-helios-wal@old-propose-at-64', undefined],
    ])
  })

  it('the benchmark comparisons with a performance target are those of helios-wal with dragonboat at 64 callers and with hashicorp/raft at one, also with slow syncs', () => {
    const judged = COMPARISONS.filter((each) => targetOf(each) !== null)
    expect(judged.map((each) => [comparisonName(each), each.bounds])).toEqual([
      ['helios-wal-in-dragonboat-propose-at-64', [1, 2]],
      ['helios-wal-in-hashicorp-wal-propose-at-1', [0.74, 1.1]],
      ['helios-wal-slow-sync-in-hashicorp-wal-slow-sync-propose-at-1', [1.1, 1.6]],
    ])
  })

  it("a system's list of benchmark workloads contains each workload once, even if several comparisons use that workload", () => {
    const names = workloadsOf('atlas', COMPARISONS).map(workloadName)
    expect(names.toSorted()).toEqual(['get-at-64', 'set-at-64', 'set-at-64x16'])
  })
})

describe('peersReport', () => {
  it('the benchmark report that compares helios-raft with other systems shows the test conditions, versions, every system and every ratio', () => {
    const conditions = { machine: 'm', node: 'v20', commit: 'abc', date: '2026-01-02', busyRatio: 0 }
    const options = {
      rounds: 3,
      seconds: 1,
      warmUpSeconds: 1,
      idleSeconds: 0,
      ...ALL,
      directory: 'd',
      json: 'j',
      strict: false,
    }
    const all = [
      taken('atlas', 300, 310, 320),
      taken('etcd', 100, 100, 100),
      taken('redis', 1_000, 1_000, 1_000),
      costing(5, taken('bare-server', 600, 620, 640)),
    ]
    const one = { perSecond: 4, p50Us: 5, p99Us: 6 }
    const anchors = [{ durableWrite: one, growingWrite: one, roundTrip: one, systemCall: one, generator: one }]
    const report = peersReport({
      conditions,
      versions: ['etcd 9'],
      options,
      anchors,
      fresh: [{ system: 'atlas', workload, perSecond: 155, used: { cpuUs: 50, readsAndWrites: 1 } }],
      taken: all,
      compared: compare([comparison], all),
    })
    const text = markdown(report)
    expect(report.figures).toEqual({ 'atlas-in-etcd-set-at-64': 3.1 })
    expect(text).toContain('m; Node v20; commit abc; 2026-01-02')
    expect(text).toContain('etcd 9')
    expect(text).toMatch(/\| atlas +\| set-at-64 \| 310 +\| 50 +\| 500 +\| too few calls \| 300\.\.320 +\|/)
    expect(text).toMatch(/\| atlas +\| set-at-64 \| 3 +\| 20 +\| 500 +\| 250 +\| 0\.5 +\| 4 +\|/)
    expect(text).toMatch(/\| redis +\| set-at-64 \| 1,000 +\| 50 +\| 500 +\| 900 +\|/)
    expect(text).toContain('`bytesCodec`')
    expect(text).toContain(CAN_PAUSE ? 'the others are paused' : 'the others are idle')
    expect(text).toMatch(/\| atlas +\| set-at-64 \| 155 +\| 310 +\| 50 +\| 20 +\| 2\.5 +\|/)
    expect(text).toMatch(/\| atlas +\| etcd +\| set-at-64 \| 3\.1 +\| 3 +\| 3\.2 +\| 1 +\|/)
  })
})
