// Simulation seeds in which a deliberate leadership transfer replaces the leader after the faults have ended. The
// checks must not mistake that for a disruption.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the checks of leader changes', () => {
  it.each([
    [1000021832n, 1000021832n],
    [1000036421n, 1000036406n],
    [1000039111n, 1000036406n],
  ])(
    'the simulator allows a leader change caused by a delayed TimeoutNow that arrives during a partial partition (seed %s)',
    async (seed, like) => {
      expect((await runSeed(seed, { profile: 'liveness', like })).violation).toBeNull()
    },
    60_000,
  )

  it('the simulator allows a leader to transfer leadership before a snapshot if a process pause made its previous snapshot appear to block', async () => {
    expect((await runSeed(1000030079n, { profile: 'snapshots', like: 1000029856n })).violation).toBeNull()
  }, 60_000)
})
