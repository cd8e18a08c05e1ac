// Flight recordings of every node of simulated clusters, in several profiles.
import { describe, expect, it } from 'vitest'
import { replay } from '../../../../src/testing/index.js'
import { bySize } from '../../../support/test-size.js'
import { recordSeed } from './recordings.js'

describe('flightRecorder', () => {
  it.each(['default', 'snapshots', 'membership', 'sessions', 'storage'] as const)(
    'recordings from the %s profile replay without diverging',
    async (profile) => {
      for (const [node, { recorder, steps }] of await recordSeed(1n, { profile })) {
        expect(await replay(recorder.dump()), node).toEqual({ steps, divergedAt: null })
      }
    },
    180_000,
  )

  it.each(['default', 'snapshots', 'membership', 'sessions'] as const)(
    'a flight recording with redacted payloads still replays after its oldest events were dropped (simulation profile %s)',
    async (profile) => {
      const maxBytes = 64 * 1024
      let dropped = 0
      // A single run may be too short to fill the buffer.
      for (const seed of bySize({ standard: [4n, 5n], full: [4n, 5n, 6n, 7n, 8n, 9n] })) {
        for (const [node, { recorder, steps }] of await recordSeed(seed, { profile, maxBytes, redactPayloads: true })) {
          const recording = recorder.dump()
          expect(recording.length).toBeLessThanOrEqual(maxBytes)
          const result = await replay(recording)
          expect(result.divergedAt, node).toBeNull()
          if (result.steps < steps) dropped += 1
        }
      }
      expect(dropped).toBeGreaterThan(0)
    },
    180_000,
  )
})
