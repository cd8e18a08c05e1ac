// `openCluster` when the directory or port is already in use: by the previous process during a restart, by another
// instance, or by this process itself.
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { type Cluster, type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { walStorage } from 'helios-raft/wal'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const open: Cluster[] = []
let said: string[] = []
let directory = ''

beforeEach(() => {
  directory = tempDirectory('helios-predecessor-')
  said = []
})
afterEach(async () => {
  await Promise.all(open.splice(0).map((cluster) => cluster.close()))
})

/** Unless `aliveMs` is given, it waits longer than the test timeout. */
async function start(options: ClusterOptions = {}): Promise<Cluster> {
  const say = (_: object, text: string): void => void said.push(text)
  const logger = { debug() {}, info() {}, warn: say, error: say }
  const cluster = await openCluster({ directory, aliveMs: 600_000, node: { logger }, ...options })
  open.push(cluster)
  return cluster
}

/** To `openCluster`, a cluster with caller-supplied storage looks like another process. */
const startOther = (options: ClusterOptions = {}): Promise<Cluster> =>
  start({ directory: undefined, storage: walStorage({ directory: join(directory, 'node-a') }), ...options })

const waits = (): readonly string[] => said.filter((text) => text.includes('Waiting up to'))
const untilItWaits = (): Promise<unknown> => poll(async () => waits().length > 0)

describe('starting while the previous process is still shutting down', () => {
  it.each([
    ['folder', /^The directory '.*node-a' is in use by process \d+\. Waiting up to 600 s/],
    ['port', /^The port of this process is taken\. Waiting up to 600 s/],
  ])('openCluster waits for the previous process to release the %s, and warns once', async (what, warning) => {
    const [listen] = what === 'port' ? await freeAddresses(1) : []
    const before = await startOther({ listen })
    const next = start({ listen })
    await untilItWaits()
    await before.map('kept').set('last', 1)
    await before.close()

    await (await next).sync()
    expect((await next).map('kept').get('last')).toBe(1)
    expect(waits()).toEqual([expect.stringMatching(warning)])
    expect(said).not.toContain('Start failed')
  })

  it('openCluster stops waiting for a locked data directory and fails with RAFT_LOCKED if the directory is moved aside as corrupt meanwhile', async () => {
    const { logStore } = walStorage({ directory: join(directory, 'node-a') })
    await logStore.open()
    onTestFinished(() => logStore.close())
    const next = start().catch((error: unknown) => error)
    await untilItWaits()
    await mkdir(join(directory, 'node-a.damaged-1'))
    expect(await next).toMatchObject({ code: 'RAFT_LOCKED' })
  })
})

describe('a second instance with the same settings', () => {
  it("a second app instance on the same data directory fails with RAFT_LOCKED, and following the error's advice (set id and members) forms a cluster", async () => {
    const first = await startOther()
    const refused = start({ aliveMs: 1_000 })
    await expect(refused).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
    await expect(refused).rejects.toThrow(/give each copy an id of its own and list all of them in members/)
    await first.close()

    const addresses = await freeAddresses(3)
    const members = Object.fromEntries(addresses.map((address, at) => [`app-${at}`, address]))
    const copies = await Promise.all(Object.keys(members).map((id) => start({ id, members })))
    const ran = await Promise.all(copies.map((copy) => copy.once('billing', { forMs: 60_000 }, () => {})))
    expect(ran.toSorted()).toEqual([false, false, true])
  })
})

describe('a second openCluster in one process', () => {
  it.each(['a free port', 'a fixed port'])(
    'calling openCluster twice in one process with %s fails immediately, and the error explains how to reuse the open cluster',
    async (port) => {
      const [listen] = port === 'a fixed port' ? await freeAddresses(1) : []
      const first = await start({ listen })
      const second = start({ listen })
      await expect(second).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
      await expect(second).rejects.toThrow(/^This process has a cluster open in .*globalThis\.cluster \?\?=/)
      expect(waits()).toEqual([])
      await first.map('any').set('key', 1)
    },
  )

  it('a second openCluster in one process waits if the first cluster is closing', async () => {
    const first = await start()
    await new Promise<void>((begun) => first.lead('mailer', () => (begun(), untilItWaits().then(() => {}))))
    void first.close()
    await (await start()).sync()
  })

  it("openCluster reports an ordinary port-in-use error, not a duplicate call, if this process's earlier node on that port has stopped", async () => {
    const [listen] = await freeAddresses(1)
    await (await start({ listen })).node.stop()
    await startOther({ listen })
    await expect(start({ listen, aliveMs: 1_000 })).rejects.toThrow('the port is taken')
  })
})
