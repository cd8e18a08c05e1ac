// The simulator's profile of sessions: what its seeds found once.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the sessions profile', () => {
  // 220: a client took up a session that had expired, and repeated a command to the new one. 1940: a simulated timer did not
  // follow its clock. 2733: a leader whose disk hung for ever went on leading. 2815: a follower counted what it had applied as
  // under way, and took no entries any more.
  it.each([220n, 1940n, 2733n, 2815n])(
    'the sessions profile finds no violation with regression seed %i',
    async (seed) => {
      expect(await runSeed(seed, { profile: 'sessions' })).toMatchObject({ violation: null })
    },
  )
})
