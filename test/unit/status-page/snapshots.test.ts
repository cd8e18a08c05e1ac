// What the status page shows of states on disk and of snapshots in progress.
import { afterEach, describe, expect, test } from 'vitest'
import { startSlowCluster } from '../../support/slow-cluster.js'
import { startCluster, stopAllClusters } from '../node/diagnosis/clusters.js'
import { type PageResult, renderPage } from './page-client.js'

afterEach(stopAllClusters)

const PROGRESS = String.raw`Progress 1\d\d kB of 200 kB \([5-9]\d%\)`

/** Renders the page of a cluster without states on disk, in which the status of `b` has the given fields. */
async function pageWith(fields: object): Promise<PageResult> {
  const cluster = await startCluster()
  return renderPage(cluster.node('a'), { others: () => [{ ...cluster.node('b').status(), ...fields }] })
}

describe('snapshots on the status page', { tags: 'slow' }, () => {
  test.each([
    [
      'prepareHalfway',
      'Waiting for a snapshot',
      'a Work Writing Progress 100 kB so far a Work Preparing for c Progress 100 kB so far',
    ],
    ['receiveHalfway', 'Receiving a snapshot', `a Work Sending to c ${PROGRESS} c Work Receiving ${PROGRESS}`],
    ['restoreHalfway', 'Installing a snapshot', `c Work Restoring ${PROGRESS}`],
    ['restartHalfway', 'Starting', `c Work Restoring ${PROGRESS}`],
  ] as const)(
    "after the snapshot step %s, the status page shows the member as '%s' with its progress",
    async (step, state, rows) => {
      const cluster = await startSlowCluster()
      await cluster[step]()
      const { words } = await renderPage(cluster.node('b'), { others: () => cluster.statuses })
      expect(words).toContain(` c c:1 State ${state} `)
      expect(words).toMatch(new RegExp(`Snapshots in progress Member Work Progress ${rows} Logs `))
    },
  )

  test("the status page shows that the leader is waiting for a follower to install a snapshot, even if that follower's own status is unavailable", async () => {
    const cluster = await startSlowCluster()
    await cluster.restoreHalfway()
    const { words } = await renderPage(cluster.node('a'))
    expect(words).toContain('a Work Waiting for c to install Progress 200 kB')
  })
})

describe('states on disk on the status page', () => {
  test("the status page has a row with the committed index for each state on disk, and escapes HTML in the state's name", async () => {
    const name = '<img src=x onerror=alert(1)>'
    const statesOnDisk = [
      { name, committedIndex: 1_234, commitMs: 12 },
      { name: 'shop/orders', committedIndex: 0, commitMs: 12 },
    ]
    const { words, body } = await pageWith({ statesOnDisk })
    expect(words).toContain(`b State ${name} Committed up to 1,234 Commit time 12 ms`)
    expect(words).toContain('b State shop/orders Committed up to nothing yet')
    expect(body).not.toContain('<img')
  })

  test.each([
    [63, null],
    [64, null],
    [65, 'and 1 more state'],
  ])("the status page lists at most 64 of a member's %i states on disk", async (length, rest) => {
    const statesOnDisk = Array.from({ length }, () => ({ name: 'part', committedIndex: 1, commitMs: 1 }))
    const { words } = await pageWith({ statesOnDisk })
    expect(words.match(/State part /g)).toHaveLength(Math.min(length, 64))
    expect(/and \d+ more states?/.exec(words)?.[0] ?? null).toBe(rest)
  })

  test.each([
    {},
    { statesOnDisk: 'main', snapshotProgress: 5 },
    {
      statesOnDisk: [null, { name: 1, committedIndex: 1 }, { name: 'a', committedIndex: '1' }],
      snapshotProgress: null,
    },
    { snapshotProgress: { activity: 'restoring', doneBytes: -1, totalBytes: 5 } },
    { snapshotProgress: { activity: 'constructor', doneBytes: 1, totalBytes: 5 } },
  ])(
    'the status page shows a member whose status has %j, but no table of snapshots or states on disk',
    async (fields) => {
      const { words } = await pageWith(fields)
      expect(words).not.toMatch(/States on disk|Snapshots in progress/)
      expect(words).toMatch(/ b Committed \d+ Applied /)
    },
  )
})
