// Lease reads are never stale while leaders and followers are paused, partitioned, suspended, killed, reconfigured or
// asked to transfer leadership, with real processes, disks and sockets (H117). `lease-reads/main.mjs` runs this for any
// duration.
import { expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { run } from './lease-reads/run.mjs'

test('no lease read is stale while nodes are paused, suspended, killed or reconfigured', {
  timeout: 180_000,
}, async () => {
  const directory = tempDirectory('helios-leases-')
  const { verdict, text, codes, ...counts } = await run({ directory, seconds: 0 })
  expect(text).toBeNull()
  expect(verdict).toBe('ok')
  expect(counts.unsettled).toBe(0)
  expect(Object.keys(codes)).not.toContain('ERROR')
  // Every fault was injected and had an effect: leases were held, and the paused leaders lost them.
  expect(counts.leaseReads).toBeGreaterThan(0)
  expect(counts.followerReads).toBeGreaterThan(0)
  expect(counts.localReads).toBeGreaterThan(0)
  expect(counts).toMatchObject({ suspends: 1, takeovers: 3, kills: 3, transfers: 2 })
})
