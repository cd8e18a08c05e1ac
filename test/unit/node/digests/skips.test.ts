// What a member does after it has skipped effects that didn't fit its state.
import type * as raft from 'helios-raft'
import { describe, expect, it, vi } from 'vitest'
import { layerAccess } from '../../../../src/node/layer-access.js'
import { Cluster, DIVERGED, IDS, TIMEOUT_MS } from './bank-cluster.js'
import { depositOn, type EffectsBank, effectsBank } from './effects-bank.js'

const MODES = ['stop', 'report'] as const
const SKIP_LINE = "Refusing calls, because effects didn't fit the state"
const withoutVerdicts = (message: raft.Message) => (message.type === 'digestVerdict' ? null : message)
const withoutRequests = (message: raft.Message) => (message.type === 'digestRequest' ? null : message)

/** Members that have agreed on a balance of 1,000. `a` leads. */
class SkippingCluster extends Cluster {
  #options = {}

  async open(options = {}, ids = IDS): Promise<this> {
    this.#options = options
    for (const id of ids) await this.start(id)
    for (const id of ids) await this.settled(this.nodes[id]!.ready())
    if (!this.nodes['a']!.isLeader) await this.settled(this.leader.transferLeadership('a'))
    await this.deposit(1_000)
    // No further entry causes an early comparison.
    await this.settled(this.leader.proposeMany(Array.from({ length: 256 }, () => ({ revision: -1 }) as never)))
    await this.compare()
    return this
  }

  override start(id: string, options = {}) {
    return super.start(id, { stateMachine: effectsBank(), ...this.#options, ...options })
  }

  get leader() {
    return Object.values(this.nodes).find(({ isLeader }) => isLeader)!
  }

  deposit(cents: number) {
    const { leader } = this
    const effects = depositOn(this.states[leader.id] as unknown as EffectsBank['state'], cents)
    return this.settled(leader.propose(effects as never))
  }

  /** Damages a member's balance, and deposits 1. */
  async damage(id: string) {
    this.states[id]!.cents = 777_777
    await this.deposit(1)
    await this.clock.run(TIMEOUT_MS / 2)
  }

  /** Makes every member skip alike, and returns once they serve again. */
  async skipEverywhere() {
    await this.settled(this.leader.propose({ revision: 1, replaces: -1 } as never))
    await this.clock.run(TIMEOUT_MS / 2)
  }

  async expectRefusal(id: string) {
    await expect(this.settled(this.read(id))).rejects.toMatchObject(DIVERGED)
    await expect(this.settled(this.nodes[id]!.propose(0))).rejects.toMatchObject(DIVERGED)
    expect(this.nodes[id]!.status()).toMatchObject({ ready: false, comparison: 'contradicted' })
  }

  failureOf(id: string) {
    return this.nodes[id]!.status().failure?.code
  }
}

describe('a member that has skipped', () => {
  it.each(MODES)(
    'the member refuses calls without a time limit, until a majority has its record (%s)',
    async (onDivergence) => {
      const cluster = await new SkippingCluster().open({ onDivergence })
      cluster.rewrite = withoutRequests
      await cluster.damage('a')
      await cluster.compare()
      await cluster.expectRefusal('b')
      expect(await cluster.settled(cluster.read('b', { consistency: 'local' }))).toBe(1_000)
      expect(cluster.nodes['b']!.status().explanation).toMatch(/index \d+ didn't fit the state of the state machine/)
      expect(cluster.lines.filter((line) => line.startsWith('b:'))).toEqual([`b: ${SKIP_LINE}`])
    },
  )

  it('the member refuses a call from the moment of the skip', async () => {
    const cluster = await new SkippingCluster().open()
    const { record } = (cluster.states['b'] as unknown as EffectsBank['state']).layer
    record.skippedAt = 5
    await expect(cluster.read('b')).rejects.toMatchObject(DIVERGED)
  })

  it.each(['entry', 'snapshot'])('answers no waiting read from the state after the %s', async (source) => {
    const cluster = await new SkippingCluster().open()
    cluster.rewrite = (message, to) => (to === 'b' && message.type === 'appendEntries' ? null : message)
    await cluster.skipEverywhere()
    const outcome = cluster.read('b').catch((error: unknown) => error)
    await cluster.clock.run(TIMEOUT_MS / 10)
    if (source === 'snapshot') {
      const { lastIncludedIndex } = await cluster.settled(cluster.leader.takeSnapshot())
      const call = { timeoutMs: TIMEOUT_MS, signal: undefined }
      await cluster.settled(layerAccess.get(cluster.leader)!.compactLog(lastIncludedIndex, call))
    }
    cluster.rewrite = withoutVerdicts
    expect(await cluster.settled(outcome)).toMatchObject(DIVERGED)
    expect(cluster.nodes['b']!.status().snapshotIndex > 0).toBe(source === 'snapshot')
  })

  it('stops at once if it is a damaged follower, and recovers by a restart', async () => {
    const cluster = await new SkippingCluster().open()
    await cluster.damage('c')
    expect(IDS.map((id) => cluster.failureOf(id))).toEqual([undefined, undefined, 'RAFT_DIVERGED'])
    const report = JSON.stringify(cluster.nodes['c']!.status())
    expect(report).toMatch(/'\(record of transactions\)'.*code outside a transaction/)
    expect(report).not.toContain('777777')
    await cluster.restart('c')
    expect(await cluster.settled(cluster.read('c'))).toBe(1_001)
  })

  it("the member keeps refusing under 'report' if it is a damaged follower", async () => {
    const cluster = await new SkippingCluster().open({ onDivergence: 'report' })
    await cluster.damage('c')
    await cluster.compare()
    await cluster.expectRefusal('c')
    expect(await cluster.settled(cluster.read('b'))).toBe(1_001)
  })

  it('outvotes a damaged leader together with the other follower, and then serves', async () => {
    const cluster = await new SkippingCluster().open()
    await cluster.damage('a')
    expect(cluster.failureOf('a')).toBe('RAFT_DIVERGED')
    expect(await cluster.settled(cluster.read('b'))).toBe(1_000)
    await cluster.deposit(5)
    await cluster.restart('a')
    for (const id of IDS) expect(await cluster.settled(cluster.read(id))).toBe(1_005)
  })

  it('the member is confirmed under a new leader that has skipped too', async () => {
    const cluster = await new SkippingCluster().open()
    cluster.rewrite = withoutRequests
    await cluster.damage('a')
    await cluster.expectRefusal('b')
    await cluster.crash('a')
    cluster.rewrite = (message) => message
    await cluster.clock.run(8 * TIMEOUT_MS)
    for (const id of ['b', 'c']) expect(await cluster.settled(cluster.read(id))).toBe(1_000)
  })

  it.each([
    { damaged: 'a', healthy: 'b', cents: 1_000 },
    { damaged: 'b', healthy: 'a', cents: 1_001 },
  ])('waits for the voter that is down, whose replay then outvotes $damaged', async ({ damaged, healthy, cents }) => {
    const cluster = await new SkippingCluster().open()
    await cluster.crash('c')
    await cluster.damage(damaged)
    await cluster.compare()
    await cluster.expectRefusal('b')
    await cluster.start('c')
    await cluster.compare()
    expect(cluster.failureOf(damaged)).toBe('RAFT_DIVERGED')
    for (const id of [healthy, 'c']) expect(await cluster.settled(cluster.read(id))).toBe(cents)
  })

  it('outvotes no established voter together with other starting members alone', async () => {
    const cluster = await new SkippingCluster().open()
    cluster.rewrite = withoutRequests
    await cluster.damage('a')
    for (const id of ['b', 'c']) await cluster.restart(id)
    cluster.rewrite = (message) => message
    await cluster.compare()
    for (const id of IDS) await cluster.expectRefusal(id)
  })

  it('the member is its own majority as a sole member', async () => {
    const cluster = await new SkippingCluster(['a']).open({}, ['a'])
    await cluster.skipEverywhere()
    expect(await cluster.settled(cluster.read('a'))).toBe(1_000)
    await cluster.restart('a')
    expect(await cluster.settled(cluster.read('a'))).toBe(1_000)
    // After a crash, no stored answer shows that it had skipped these effects before.
    expect(cluster.lines).toEqual([`a: ${SKIP_LINE}`, "a: Calls may be lost, because effects didn't fit the state"])
  })

  it('the member needs a new verdict for a second skip', async () => {
    const cluster = await new SkippingCluster().open()
    await cluster.skipEverywhere()
    expect(await cluster.settled(cluster.read('b'))).toBe(1_000)
    cluster.rewrite = withoutVerdicts
    await cluster.skipEverywhere()
    await cluster.expectRefusal('b')
  })
})

describe('a skip that a majority shares', () => {
  describe.each(MODES)('under %s', (onDivergence) => {
    it.each(['log', 'snapshot'])(
      'the skip holds back the calls of a member that restarts from its %s',
      async (source) => {
        const cluster = await new SkippingCluster().open({ onDivergence })
        await cluster.skipEverywhere()
        if (source === 'snapshot') await cluster.settled(cluster.nodes['c']!.takeSnapshot())
        cluster.lines.length = 0
        cluster.rewrite = withoutVerdicts
        const node = await cluster.restart('c')
        const onSettled = vi.fn()
        const read = cluster.read('c', { timeoutMs: 60_000 }).finally(onSettled)
        await cluster.compare()
        expect(onSettled).not.toHaveBeenCalled()
        expect(node.status()).toMatchObject({ ready: false, comparison: 'pending' })
        expect(node.status().explanation).toMatch(/were skipped. This node waits/)
        cluster.rewrite = (message) => message
        expect(await cluster.settled(read)).toBe(1_000)
        expect(cluster.lines.filter((line) => line.startsWith('c:'))).toEqual([])
      },
    )
  })

  it('the skip lets a new member install it, serve and vote', async () => {
    const cluster = await new SkippingCluster().open({ snapshot: { trailingEntries: 0 } })
    await cluster.skipEverywhere()
    await cluster.settled(cluster.leader.takeSnapshot())
    const node = await cluster.startNew('d')
    const read = cluster.read('d')
    await cluster.settled(cluster.leader.addMember({ id: 'd', address: 'd' }))
    expect(await cluster.settled(read)).toBe(1_000)
    expect(node.status().snapshotIndex).toBeGreaterThan(0)
    expect(cluster.lines).not.toContain(`d: ${SKIP_LINE}`)
  })

  it("the skip is confirmed under 'report' although no whole state has a majority", async () => {
    const cluster = await new SkippingCluster().open({ onDivergence: 'report' })
    await cluster.split()
    await cluster.skipEverywhere()
    expect(await cluster.settled(cluster.read('c'))).toBe(1_002)
  })
})
