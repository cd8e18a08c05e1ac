// The former public names have the same effect as the standard ones, and conflicting values are rejected. A whole program
// that uses only the former names is in test/package/fixture/src/deprecated-names.ts.
import { diagnose, MemoryNetwork, memoryStorage, type RaftStatus } from 'helios-raft'
import { type Cluster, openCluster, rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'
import { SimulatedCluster, simulate } from 'helios-raft/testing'
import { type LogFiles, WalLogStore } from 'helios-raft/wal'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { currentOptions } from '../../src/cluster/deprecated.js'
import { hasTags, tagsOf, withTags } from '../../src/node/options/member-tags.js'
import { deferOf } from '../../src/stores/wal/deprecated.js'
import { revokedOf } from '../../src/transports/tcp/deprecated.js'
import { Counter } from '../support/counter.js'

const inMemory = () => ({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
const TLS = { key: 'k', cert: 'c', ca: 'a' }

let cluster: Cluster
beforeAll(async () => {
  cluster = await openCluster(inMemory())
  await cluster.map('m').set('registered', true)
})
afterAll(() => cluster.close())

describe('deprecated options', () => {
  it.each([
    ['openCluster', { leads: 'rather' }, { leadership: 'prefer' }],
    ['openCluster', { leads: 'seldom', leadership: 'avoid' }, { leadership: 'avoid' }],
    ['set', { whileAlive: true, ttlMs: 1 }, { ephemeral: true, ttlMs: 1 }],
    ['add', { inMs: 0 }, { delayMs: 0 }],
    ['add', { inMs: undefined, delayMs: 5 }, { delayMs: 5 }],
    ['add', { inMs: 5, delayMs: undefined }, { delayMs: 5 }],
    ['work', { atOnce: 1, atOnceInAll: 2 }, { concurrency: 1, globalConcurrency: 2 }],
    ['work', { atOncePerGroup: 3 }, { groupConcurrency: 3 }],
    ['store', { alone: false }, { failOpen: false }],
  ] as const)(
    '%s translates the options %o to their current names %o, without mutating its argument',
    (call, given, current) => {
      expect(currentOptions(call, Object.freeze(given))).toStrictEqual(current)
    },
  )

  it('translating deprecated option names also works for options defined as getters of a class instance', () => {
    class Settings {
      readonly #count = 2
      get atOnce() {
        return this.#count
      }
      get closeMs() {
        return this.#count * 100
      }
    }
    const current = currentOptions<object>('work', new Settings()) as { concurrency: number; closeMs: number }
    expect([current.concurrency, current.closeMs]).toEqual([2, 200])
  })

  it('the deprecated tls.withdrawn option acts as tls.revoked, and both may be set if their lists are equal', () => {
    expect(revokedOf({ ...TLS, withdrawn: ['x'] })).toEqual(['x'])
    expect(revokedOf({ ...TLS, withdrawn: ['x'], revoked: ['x'] })).toEqual(['x'])
  })

  it('the deprecated LogFiles.inAWhile method is used when LogFiles.defer is missing', () => {
    const inAWhile = (): void => {}
    expect(deferOf({ inAWhile } as unknown as LogFiles)).toBe(inAWhile)
  })

  const work = (options: object) => cluster.queue('q').work(() => {}, options)
  const files = { defer() {}, inAWhile() {} } as unknown as LogFiles
  it.each<[string, string, () => unknown]>([
    ['leadership', 'leads', () => openCluster({ ...inMemory(), leadership: 'prefer', leads: 'seldom' })],
    ['ephemeral', 'whileAlive', () => cluster.map('m').set('k', 1, { ephemeral: false, whileAlive: true })],
    ['delayMs', 'inMs', () => cluster.queue('q').add('text', { delayMs: 1, inMs: 2 })],
    ['delayMs', 'inMs', () => cluster.write((writes) => writes.queue('q').add(1, { delayMs: 1, inMs: 2 }))],
    ['concurrency', 'atOnce', () => work({ concurrency: 1, atOnce: 2 })],
    ['globalConcurrency', 'atOnceInAll', () => work({ globalConcurrency: 1, atOnceInAll: 2 })],
    ['groupConcurrency', 'atOncePerGroup', () => work({ groupConcurrency: 1, atOncePerGroup: 2 })],
    ['failOpen', 'alone', () => rateLimitStore(cluster, 'r', { failOpen: true, alone: false })],
    ['failOpen', 'alone', () => sessionStore(cluster, { failOpen: true, alone: false })],
    [
      'revoked',
      'withdrawn',
      () => new TcpTransport({ listen: '127.0.0.1:0', tls: { ...TLS, revoked: [], withdrawn: ['x'] } }),
    ],
    ['defer', 'inAWhile', () => new WalLogStore({ directory: 'unused', files })],
  ])(
    'the option %s and its deprecated alias %s are rejected if their values differ (case %#)',
    async (current, former, call) => {
      await expect((async () => call())()).rejects.toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        message: expect.stringContaining(`${current} and its deprecated name ${former} are both given`),
      })
    },
  )

  it('the error for an unknown option suggests only current option names, not deprecated ones', () => {
    expect(() => work({ atOnce: 1, speed: 1 })).toThrow(
      "unknown option of work 'speed': use concurrency, globalConcurrency, groupConcurrency, ordered or closeMs",
    )
  })
})

describe('deprecated fields', () => {
  it('health(), status() and diagnose() return renamed fields under both their current and their deprecated names', () => {
    const status = cluster.node.status()
    expect(cluster.health()).toMatchObject({ faultTolerance: 0, bears: 0 })
    expect(status).toMatchObject({ faultTolerance: 0, lossesBorne: 0, foundingId: status.bootstrapId })
    expect(status.bootstrapId).toMatch(/./)
    const [finding] = diagnose([{ ...status, slowestWriteMs: 60_000 }])
    expect(finding).toMatchObject({ fix: expect.stringMatching(/./), mend: finding?.fix })
  })

  it("diagnose() detects a node of another cluster from an older release's status, which has foundingId instead of bootstrapId", () => {
    const status = cluster.node.status()
    const { bootstrapId: _, ...older } = { ...status, id: 'b', role: 'follower' } satisfies RaftStatus
    const kindsWith = (other: RaftStatus) => diagnose([status, other]).map(({ kind }) => kind)
    expect(kindsWith(older)).not.toContain('otherCluster')
    expect(kindsWith({ ...older, foundingId: 'other' })).toContain('otherCluster')
  })

  it("the simulator's deprecated report.doubts and look() are aliases of report.warnings and inspect()", {
    tags: 'slow',
  }, async () => {
    const report = await simulate({ stateMachine: () => new Counter(), seed: 1, workload: [] })
    expect(report.doubts).toBe(report.warnings)
    expect(report.warnings).toBeInstanceOf(Array)
    const simulated = new SimulatedCluster({ stateMachine: () => new Counter(), seed: 1 })
    await simulated.advance(1_000)
    expect(simulated.look()).toEqual(simulated.inspect())
    expect(simulated.look()).toHaveLength(3)
    await simulated[Symbol.asyncDispose]()
  })

  it.each([
    ['prefer', 'rather'],
    ['avoid', 'seldom'],
  ] as const)(
    "the leadership preference '%s' is stored in member metadata as helios.leads = '%s', the value that older releases understand",
    (leadership, stored) => {
      const metadata = withTags({ votes: 'may', leadership })
      expect(metadata).toEqual({ 'helios.votes': 'may', 'helios.leads': stored })
      expect(tagsOf({ metadata })?.leadership).toBe(leadership)
      const member = { id: 'a', address: 'a', suffrage: 'voter', metadata } as const
      expect([hasTags(member, { votes: 'may', leadership }), hasTags(member, { votes: 'may' })]).toEqual([true, false])
    },
  )
})
