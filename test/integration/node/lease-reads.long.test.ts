// Lease reads are never stale while leaders and followers are paused, partitioned, suspended, killed, reconfigured or
// asked to transfer leadership, with real processes, disks and sockets (H117). `lease-reads/main.mjs` runs this for any
// duration.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { run } from './lease-reads/run.mjs'

test('no lease read is stale while nodes are paused, suspended, killed or reconfigured', {
  timeout: 180_000,
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'helios-leases-'))
  onTestFinished(() => rm(directory, { recursive: true, force: true }))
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
