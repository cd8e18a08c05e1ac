// Runs of the `storage` profile: disks fail, fill up, hang, slow down and corrupt data, and processes crash at any
// moment, including startup.
import { describe, expect, it } from 'vitest'
import { PlanRecorder } from '../tools/src/plan/plan-recorder.js'
import type { SimulationPlan } from '../tools/src/plan/plan.js'
import { runPlan } from '../tools/src/sim/script-commands.js'
import { parseScript, printScript } from '../tools/src/plan/script.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

/** Short runs that together hit every kind of disk fault. */
const SEEDS = [4n, 9n, 16n, 17n, 21n, 29n, 31n, 40n] as const

describe('the storage profile', () => {
  it('under every kind of disk fault, nodes lose no acknowledged write and recover', async () => {
    const counts: Record<string, number> = {}
    for (const seed of SEEDS) {
      const { violation, coverage } = await runSeed(seed, { profile: 'storage' })
      expect(violation, `seed ${seed}`).toBeNull()
      for (const [name, count] of Object.entries(coverage)) counts[name] = (counts[name] ?? 0) + count
    }
    const hits = ['hit.failedWrite', 'hit.noSpace', 'hit.hungWrite', 'hit.snapshotDamage']
    for (const name of [
      ...hits,
      'hit.damageAtOpen',
      'point.levelStore',
      'point.batchRecord',
      'point.walStore',
      'point.compaction',
      'point.crashedAtEffect',
    ]) {
      expect(counts[name] ?? 0, name).toBeGreaterThan(0)
    }
  }, 360_000)

  it('replaying the recorded script of a disk fault simulation uses the same store settings and produces an identical event trace', async () => {
    const recorder = new PlanRecorder()
    const { traceHash } = await runSeed(9n, { profile: 'storage', recorder })
    const plan = recorder.plan as SimulationPlan
    expect(plan.settings.levelRatio).toBe(0.6)
    expect((await runPlan(parseScript(printScript(plan)), undefined)).traceHash).toBe(traceHash)
  }, 180_000)
})
