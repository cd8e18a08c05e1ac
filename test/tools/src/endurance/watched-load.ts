// A light load on a second database, with expiring keys and two consumers of its feed. One follows every write, and
// moves between members at random. The other resumes after each step, so it needs the history on disk.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from './cluster.js'
import { Consumer } from './consumer.js'
import { Expiries } from './expiries.js'
import { checkSame, GroupWriter } from './group-writer.js'
import type { Member } from './member.js'
import { EXPIRING, sizedKey, WATCHED } from './values.js'

const INTERVAL_MS = 1_000
const SMALL_KEY_COUNT = 64
const EXPIRING_BYTES = 16 * 1024
const MOVE_CHANCE = 0.2
/** What the expired keys may still take after a compaction: a few blocks that they share with other keys. */
const MAX_LEFT_BYTES = 8 * EXPIRING_BYTES

interface WatchedOptions {
  readonly cluster: Cluster
  readonly random: SimulationRandom
  readonly maxTtlMs: number
  readonly retentionBytes: number
  readonly onFailure: (error: Error) => void
}

export class WatchedLoad {
  /** The writer for the large writes that the feed reports. */
  readonly large: GroupWriter
  readonly #small: GroupWriter
  readonly #expiries = new Expiries()
  readonly #options: WatchedOptions
  #consumers: readonly Consumer[] = []
  /** The member on which the following consumer has an open feed. */
  #followed: Member | null = null
  #running: Promise<void> = Promise.resolve()
  #isDraining = false

  constructor(options: WatchedOptions) {
    this.#options = options
    this.large = new GroupWriter(`${WATCHED}large/`, options.cluster, options.random)
    this.#small = new GroupWriter(`${WATCHED}small/`, options.cluster, options.random)
  }

  get counts(): Record<string, number> {
    return {
      expiredKeys: this.#expiries.expiredCount,
      feedChanges: this.#consumers.reduce((sum, { changeCount }) => sum + changeCount, 0),
      feedMoves: this.#consumers.reduce((sum, { moveCount }) => sum + moveCount, 0),
    }
  }

  async start(): Promise<void> {
    const { cluster, retentionBytes, onFailure } = this.#options
    const cursor = await cluster.retry(() => cluster.member('a').call('startHistory', retentionBytes))
    this.#consumers = [new Consumer('the following consumer', cursor), new Consumer('the resuming consumer', cursor)]
    this.#running = this.#work().catch(onFailure)
  }

  /** Brings both consumers up to date, the resuming one on this member. No large write may be in flight. */
  async resumeOn(member: Member): Promise<void> {
    const { cluster } = this.#options
    const [following, resuming] = this.#consumers as [Consumer, Consumer]
    await cluster.retry(() => resuming.catchUp(member, [this.#small, this.large], false))
    await cluster.until(`${following.name} to catch up`, () => following.has(this.large))
    for (const { name, mirror } of this.#consumers) this.large.check(`the mirror of ${name}`, mirror)
  }

  /** Waits until every key has expired, and compares the mirrors with each member. */
  async finish(): Promise<void> {
    const { cluster } = this.#options
    this.#isDraining = true
    cluster.waitingFor = 'the feed to report the deletion of every expired key'
    await this.#running
    await this.resumeOn(cluster.member('a'))
    const [{ index }] = this.#consumers as [Consumer]
    for (const member of cluster.processes) {
      const expected = new Map(await cluster.retry(() => member.call('range', WATCHED)))
      for (const { name, mirror } of this.#consumers) {
        checkSame(`compared with ${member.id}, the mirror of ${name}`, { found: mirror, expected })
      }
      await cluster.until(`the idle feeds of ${member.id} to reach index ${index}`, async () => {
        return (await member.call('idleIndex')) >= index
      })
      const leftBytes = await cluster.retry(() => member.call('compactedSize', EXPIRING))
      if (leftBytes > MAX_LEFT_BYTES) throw new Error(`the expired keys still take ${leftBytes} bytes on ${member.id}`)
    }
  }

  async #work(): Promise<void> {
    const [following] = this.#consumers as [Consumer]
    const hasExpiring = (): boolean => [...following.mirror.keys()].some((key) => key.startsWith(EXPIRING))
    while (!this.#isDraining || this.#expiries.pendingCount > 0 || hasExpiring()) {
      const pause = sleep(INTERVAL_MS)
      await this.#write()
      await this.#follow(following)
      await this.#readExpiring()
      await pause
    }
  }

  async #write(): Promise<void> {
    const { random, maxTtlMs } = this.#options
    const first = random.integer(0, SMALL_KEY_COUNT - 1)
    const keyAt = (offset: number): string => this.#small.prefix + String((first + offset) % SMALL_KEY_COUNT)
    const expiring = this.#isDraining ? [] : [sizedKey(EXPIRING + String(this.#small.version), EXPIRING_BYTES)]
    const ttlMs = random.integer(1, maxTtlMs)
    const startMs = Date.now()
    await this.#small.write({ puts: [keyAt(0), keyAt(1), ...expiring], dels: [keyAt(2)], ttlMs })
    this.#expiries.add(expiring, { startMs, endMs: Date.now() }, ttlMs)
  }

  async #follow(consumer: Consumer): Promise<void> {
    const { cluster, random } = this.#options
    await cluster.retry(async () => {
      const member = this.#followed?.isServing === true ? this.#followed : cluster.anyServing(random)
      const stays = !random.chance(MOVE_CHANCE)
      this.#followed = null
      await consumer.catchUp(member, [this.#small, this.large], stays)
      if (stays) this.#followed = member
    })
    const subject = `the mirror of ${consumer.name}`
    this.#small.check(subject, consumer.mirror)
    this.#expiries.checkNotEarly(subject, (key) => consumer.mirror.has(key), Date.now())
  }

  async #readExpiring(): Promise<void> {
    const { cluster, random } = this.#options
    await cluster.retry(async () => {
      const member = cluster.anyServing(random)
      const startMs = Date.now()
      const keys = (await member.call('range', EXPIRING)).map(([key]) => key)
      this.#expiries.check(`a range on ${member.id}`, keys, { startMs, endMs: Date.now() })
    })
  }
}
