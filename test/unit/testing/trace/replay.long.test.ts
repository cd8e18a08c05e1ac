import { expect, it } from 'vitest'
import { runSeed } from '../../../tools/src/sim/run-seed.js'
import { replay } from '../../../../src/testing/flight/replay.js'

it('the simulator traces of 20 seeds all replay exactly as recorded', async () => {
  for (let seed = 1n; seed <= 20n; seed++) {
    const lines: string[] = []
    await runSeed(seed, { onTrace: (line) => lines.push(line) })
    const { steps, divergedAt } = await replay(lines.join('\n'))
    expect(divergedAt, `seed ${seed}`).toBeNull()
    expect(steps, `seed ${seed}`).toBeGreaterThan(50)
  }
}, 600_000)
