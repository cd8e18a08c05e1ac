// How `openCluster` handles a corrupt data directory (H88), over TCP and with real files.
import { mkdir, open, readdir, readFile, rename, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { MemoryNetwork, RaftError } from 'helios-raft'
import { type ClusterOptions, openCluster } from 'helios-raft/cluster'
import { WalLogStore, walStorage } from 'helios-raft/wal'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Counter } from '../../support/counter.js'
import { freeAddresses } from '../../support/free-addresses.js'
import { tempDirectory } from '../../support/temp-directory.js'

type Opened = Awaited<ReturnType<typeof openCluster>>

const PATIENT = { timeoutMs: 30_000 }
const IDS = ['a', 'b', 'c']
const running = new Map<string, Opened>()
let warnings: string[] = []
let errors: string[] = []
let directory = ''
let members: Readonly<Record<string, string>> | undefined

beforeEach(() => {
  directory = tempDirectory('helios-damaged-')
  members = undefined
  warnings = []
  errors = []
})
afterEach(async () => {
  vi.restoreAllMocks()
  await stop(...running.keys())
})

async function start(id: string, options: Partial<ClusterOptions> = {}): Promise<Opened> {
  const warn = (_: object, text?: string): void => void warnings.push(text ?? '')
  const logger = {
    debug: () => {},
    info: () => {},
    warn,
    error: (fields: object) => void errors.push(JSON.stringify(fields)),
  }
  const node = { electionTimeoutMs: 200, heartbeatIntervalMs: 40, logger, snapshot: { trailingEntries: 0 } }
  const secret = 'known to the processes of these tests'
  const cluster = await openCluster({ id, members, directory, secret, node, aliveMs: 1_000, ...options })
  running.set(id, cluster)
  return cluster
}

async function stop(...ids: string[]): Promise<void> {
  await Promise.all(ids.map((id) => running.get(id)!.close()))
  for (const id of ids) running.delete(id)
}

/** Starts the members on free loopback ports and writes one value. */
async function bootstrapCluster(ids = IDS, options: () => Partial<ClusterOptions> = () => ({})): Promise<void> {
  const addresses = await freeAddresses(ids.length)
  members = Object.fromEntries(ids.map((id, at) => [id, addresses[at] ?? '']))
  const all = await Promise.all(ids.map((id) => start(id, options())))
  await all[0]?.map('kept').set('colour', 'green')
  await Promise.all(all.map((cluster) => cluster.sync(PATIENT)))
}

async function newest(folder: string, kind: 'wal' | 'snapshots'): Promise<string> {
  const names = await readdir(join(directory, folder, kind))
  // A preallocated segment may follow the active one.
  const name = kind === 'wal' ? names.filter((each) => each.endsWith('.wal')).sort()[0] : names.sort().at(-1)
  return join(directory, folder, kind, name ?? '')
}

const cut = async (folder: string): Promise<void> => truncate(await newest(folder, 'wal'), 200)

async function flip(path: string, position: number): Promise<void> {
  const file = await open(path, 'r+')
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, position)
  await file.write(Buffer.of((buffer[0] ?? 0) ^ 1), 0, 1, position)
  await file.close()
}

const folders = async (): Promise<string[]> => (await readdir(directory)).sort()

async function expectHealed(cluster: Opened): Promise<void> {
  await cluster.node.waitFor(({ suffrage }) => suffrage === 'voter', PATIENT)
  await cluster.sync(PATIENT)
  expect(cluster.map('kept').get('colour')).toBe('green')
}

describe('a process with a corrupt log', () => {
  it.each([
    ['cut', 'a', cut],
    ['flipped', 'b', async (folder: string) => flip(await newest(folder, 'wal'), 200)],
  ])(
    'a process with a corrupt log (%s) moves the damaged directory aside intact, recovers its data from its peers, and becomes a voter again',
    async (_, id, damage) => {
      await bootstrapCluster()
      await stop(id)
      await damage(`node-${id}`)
      const damaged = await readFile(await newest(`node-${id}`, 'wal'))

      await expectHealed(await start(id))

      expect(errors).toEqual([expect.stringMatching(/^(?!.*remove the member).*is damaged/)])
      expect(damaged.equals(await readFile(await newest(`node-${id}.damaged-1`, 'wal')))).toBe(true)
      await stop(id)
      warnings = []
      await expectHealed(await start(id))
      expect(warnings.join()).not.toContain('damaged')
    },
  )

  it("if every member's log is corrupt, the members move their data aside but do not bootstrap a new cluster, and log how to move the data back", async () => {
    await bootstrapCluster()
    await stop(...IDS)
    for (const id of IDS) await cut(`node-${id}`)

    for (const round of ['damaged', 'started again']) {
      warnings = []
      const all = await Promise.all(IDS.map((id) => start(id)))
      // Wait until they have reached each other, which is all that initial members need in order to bootstrap.
      const hasAsked = ({ explanation }: { explanation: string | null }) => /'[abc]' /.test(explanation ?? '')
      await vi.waitFor(
        () =>
          expect(
            all.every(({ node }) => hasAsked(node.status())),
            round,
          ).toBe(true),
        20_000,
      )
      expect(all.map(({ node }) => node.status().lastIndex)).toEqual([0, 0, 0])
      expect(warnings.filter((text) => /node-a\.damaged-1.*To go back/.test(text))).toHaveLength(1)
      await stop(...IDS)
    }

    expect(await folders()).toEqual(IDS.flatMap((id) => [`node-${id}`, `node-${id}.damaged-1`]))
  })

  it('an initial member with an empty disk does not bootstrap a new cluster with peers that moved their corrupt data aside, and logs why', async () => {
    await bootstrapCluster()
    await stop(...IDS)
    await rm(join(directory, 'node-a'), { recursive: true })
    for (const id of ['b', 'c']) await cut(`node-${id}`)

    const all = await Promise.all(IDS.map((id) => start(id)))

    // Warnings of one kind are throttled, so they name whichever of the two came first.
    await vi.waitFor(
      () => expect(warnings.join()).toMatch(/'[bc]' has set aside damaged data from an earlier cluster/),
      20_000,
    )
    expect(all[0]?.node.status().explanation).toMatch(
      /^No new cluster is created, because '[bc]' has set aside damaged/,
    )
    expect(all.map(({ node }) => node.status().lastIndex)).toEqual([0, 0, 0])
  })

  it('a process recovers its data from its peers when an older log segment is corrupt, although the log store does not check that segment on open', async () => {
    const addresses = await freeAddresses(IDS.length)
    members = Object.fromEntries(IDS.map((id, at) => [id, addresses[at] ?? '']))
    const storage = walStorage({ directory: join(directory, 'node-b'), segmentBytes: 4_096 })
    const [b] = await Promise.all([start('b', { directory: undefined, storage }), start('a'), start('c')])
    await b.sync(PATIENT)
    await b.map('kept').set('colour', 'green')
    for (let at = 0; at < 12; at++) await b.map('kept').set('filler', 'x'.repeat(1_000))
    await stop('b')
    const [, second = ''] = (await readdir(join(directory, 'node-b', 'wal')))
      .filter((name) => name.endsWith('.wal'))
      .sort()
    await flip(join(directory, 'node-b', 'wal', second), 600)

    await expectHealed(await start('b'))

    expect(await folders()).toContain('node-b.damaged-1')
  })

  it('openCluster fails with RAFT_CORRUPTION if a quarantined directory already exists, and names both directories', async () => {
    await bootstrapCluster(['a', 'b'])
    await stop('a', 'b')
    await cut('node-b')
    await mkdir(join(directory, 'node-b.damaged-1'))

    await expect(start('b')).rejects.toMatchObject({
      code: 'RAFT_CORRUPTION',
      message: expect.stringMatching(/node-b' is damaged, and '.*node-b\.damaged-1' was set aside .* elsewhere/),
    })

    expect(await readdir(join(directory, 'node-b.damaged-1'))).toEqual([])
  })

  it('a single-node cluster with a corrupt log fails to start, and does not bootstrap again while the damaged data directory is still beside it', async () => {
    await (await start('a')).sync()
    await stop('a')
    await cut('node-a')

    await expect(start('a')).rejects.toMatchObject({ code: 'RAFT_CORRUPTION' })
    expect(await folders()).toEqual(['node-a'])

    await rename(join(directory, 'node-a'), join(directory, 'node-a.damaged-1'))
    await expect(start('a')).rejects.toThrow(/was set aside as damaged, and this process knows no other/)
    await rename(join(directory, 'node-a.damaged-1'), join(directory, 'elsewhere'))
    await (await start('a')).sync()
  })

  it('openCluster does not move a corrupt data directory aside if another process has locked it in the meantime', async () => {
    const { logStore } = walStorage({ directory: join(directory, 'node-a'), segmentBytes: 4_096 })
    await logStore.open()
    vi.spyOn(WalLogStore.prototype, 'open').mockRejectedValueOnce(new RaftError('RAFT_CORRUPTION', 'damaged'))

    const started = start('a', { join: 'b', secret: undefined, transport: new MemoryNetwork().transport('a') })

    await expect(started.finally(() => logStore.close())).rejects.toMatchObject({ code: 'RAFT_LOCKED' })
    expect(await folders()).toEqual(['node-a'])
  })
})

describe('a process with custom states', () => {
  const counting = () => ({ states: { sum: new Counter() } })

  async function stopWithSnapshot(): Promise<void> {
    await bootstrapCluster(IDS, counting)
    const b = running.get('b')!
    await b.state<number, number>('sum').propose(5, PATIENT)
    await b.node.takeSnapshot(PATIENT)
    await b.map('kept').set('after', 1)
    await stop('b')
  }

  it('a process with application-defined state machines recovers from a corrupt snapshot', async () => {
    await stopWithSnapshot()
    const path = await newest('node-b', 'snapshots')
    await flip(path, (await readFile(path)).length - 1)

    const b = await start('b', counting())

    await expectHealed(b)
    expect(await folders()).toContain('node-b.damaged-1')
    expect(await b.state<number, number>('sum').propose(1, PATIENT)).toBe(6)
  })

  it('if log corruption is found after custom state machines were restored, openCluster moves the data aside and fails, asking for a process restart', async () => {
    await stopWithSnapshot()
    await stop('a', 'c')
    vi.spyOn(WalLogStore.prototype, 'read').mockRejectedValue(new RaftError('RAFT_CORRUPTION', 'an entry is damaged'))

    await expect(start('b', counting())).rejects.toThrow(/set aside as .*node-b\.damaged-1.*Start the process again/)
  })
})

describe('failures other than corruption', () => {
  it.each(['RAFT_STORAGE', 'RAFT_VERSION', 'RAFT_LOCKED', 'RAFT_IDENTITY'] as const)(
    'openCluster does not move the data directory aside as corrupt when opening the log fails with %s',
    async (code) => {
      await mkdir(join(directory, 'node-b', 'wal'), { recursive: true })
      vi.spyOn(WalLogStore.prototype, 'open').mockRejectedValueOnce(new RaftError(code, 'no damage'))
      members = { a: 'a', b: 'b' }

      const options = { secret: undefined, transport: new MemoryNetwork().transport('b') }
      await expect(start('b', options)).rejects.toMatchObject({ code })

      expect(await folders()).toEqual(['node-b'])
    },
  )
})
