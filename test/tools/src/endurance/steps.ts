// The steps of a round: what an application or operator does to a cluster in everyday operation. Each begins and ends
// with three members that have caught up.
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from './cluster.js'
import { MIB } from './endurance-arguments.js'
import type { LargeWrites } from './large-writes.js'
import type { Member } from './member.js'
import { ViewChecker, type WriterModel } from './model.js'
import type { Reboot, Step } from './schedule.js'
import { checkGet, type Workload } from './workload.js'

/** The share of the state that a peak of the load overwrites: far less than a snapshot would send. */
const PEAK_SHARE = 1 / 7
const GET_COUNT = 128

interface StepsOptions {
  readonly cluster: Cluster
  readonly workload: Workload
  readonly largeWrites: LargeWrites
  readonly writers: readonly WriterModel[]
  readonly directory: string
  readonly stateBytes: number
  /** How long a member is down. The other durations are multiples of it. */
  readonly outageMs: number
}

export class Steps {
  /** The measurements of all steps so far, by name. */
  readonly figures = new Map<string, number[]>()
  readonly #options: StepsOptions

  constructor(options: StepsOptions) {
    this.#options = options
  }

  async take(step: Step): Promise<void> {
    const { cluster, largeWrites } = this.#options
    const member = cluster.member(step.member)
    await cluster.makeLeader(step.leader)
    switch (step.type) {
      case 'reboot':
        return await this.#reboot(member, step)
      case 'iterator':
        return await this.#iterate(member)
      case 'backup':
        return await this.#backUp(member)
      case 'replacement':
        return await this.#replace(member)
      case 'slow link':
        return await this.#slowDown(member)
      case 'large writes':
        return await this.#time('large writes', () => largeWrites.write())
      case 'killed writer':
        return await largeWrites.killWriter(member)
    }
  }

  /** Reads all data by iterator and by key, which use different code paths in LevelDB. No writer may run. */
  async readInFull(member: Member): Promise<void> {
    const { cluster, writers } = this.#options
    const sizeBytes = await this.#scan(member, new ViewChecker(`the final scan of ${member.id}`, writers))
    this.#record('values in the final scan, MiB', sizeBytes / MIB)
    for (const writer of writers) {
      const items = Array.from({ length: writer.itemCount }, (_, item) => writer.item(item))
      for (let first = 0; first < items.length; first += GET_COUNT) {
        await cluster.retry(() => checkGet(member, items.slice(first, first + GET_COUNT)))
      }
    }
  }

  async #reboot(member: Member, { signal, load }: Reboot): Promise<void> {
    const { cluster, workload, outageMs } = this.#options
    await member.stopWith(signal)
    const beforeBytes = workload.writtenBytes
    await this.#time('outage', () => Promise.all([sleep(outageMs), load === 'peak' ? this.#peak() : null]))
    this.#record('missed in an outage, MiB', (workload.writtenBytes - beforeBytes) / MIB)
    await this.#time('restart and catch-up', async () => {
      await cluster.start(member)
      await cluster.catchUp()
    })
  }

  async #iterate(member: Member): Promise<void> {
    const { cluster, writers, outageMs } = this.#options
    const checker = new ViewChecker(`a long iterator on ${member.id}`, writers)
    await this.#time('iterator open', async () => {
      checker.check((await member.call('scan')).page)
      await Promise.all([sleep(2 * outageMs), this.#peak()])
      await this.#scan(member, checker)
    })
    await cluster.catchUp()
  }

  /** Verifies the backup as an operator would: restores it on another node, and reads that node. */
  async #backUp(member: Member): Promise<void> {
    const { cluster, writers, directory } = this.#options
    const file = join(directory, 'backup')
    const checker = new ViewChecker(`the backup of ${member.id}`, writers)
    await this.#time('backup', () => cluster.retry(() => member.call('backUp', file)))
    checker.opened()
    const restored = await cluster.newRestoredNode()
    await this.#time('restore of a backup', async () => {
      await cluster.start(restored, { backup: file })
      await cluster.until('the restored node to be ready', async () => (await restored.call('status')).ready)
    })
    await this.#scan(restored, checker)
    await restored.stopWith('SIGKILL')
    await rm(file)
    await rm(dirname(restored.settings.directory), { recursive: true })
    await cluster.catchUp()
  }

  async #replace(member: Member): Promise<void> {
    const { cluster, workload } = this.#options
    const { id, address, directory } = member.settings
    const operator = cluster.member('a')
    // Early in a run the log may still be complete, and the new member would need no snapshot.
    await cluster.until('the logs to be compacted', async () => {
      const isCompacted = (await cluster.statuses()).every(({ firstIndex }) => firstIndex > 2)
      workload.load = isCompacted ? 'steady' : 'unlimited'
      return isCompacted
    })
    await member.stopWith('SIGKILL')
    await rm(directory, { recursive: true })
    await cluster.retry(() => operator.call('removeMember', id))
    const beforeCount = member.snapshotCount
    member.wasReplaced = true
    member.expectsSnapshot = true
    await this.#time('replacement', async () => {
      await cluster.start(member)
      await cluster.retry(() => operator.call('addMember', { id, address }))
      await cluster.catchUp()
    })
    member.expectsSnapshot = false
    const count = member.snapshotCount - beforeCount
    if (count !== 1) throw new Error(`${id} received ${count} snapshots for its empty disk, instead of one`)
  }

  async #slowDown(member: Member): Promise<void> {
    const { cluster, outageMs } = this.#options
    // Its reads would wait for entries that it lacks, and hold up the writers.
    member.isServing = false
    cluster.links.slowMember = member.id
    await sleep(2 * outageMs)
    const statuses = await cluster.statuses()
    const { lastApplied } = await member.call('status')
    this.#record('lag after a slow link, entries', Math.max(...statuses.map((each) => each.commitIndex)) - lastApplied)
    cluster.links.slowMember = null
    await this.#time('catch-up after a slow link', () => cluster.catchUp())
  }

  /** Raises the load until a share of the state is overwritten. A slow machine stops earlier, to keep outages short. */
  async #peak(): Promise<void> {
    const { cluster, workload, stateBytes, outageMs } = this.#options
    const goalBytes = workload.writtenBytes + PEAK_SHARE * stateBytes
    const endMs = performance.now() + 4 * outageMs
    workload.load = 'peak'
    await cluster.until('a peak to end', () => workload.writtenBytes >= goalBytes || performance.now() > endMs)
    workload.load = 'steady'
  }

  /** Checks the rest of a member's iterator, and returns the size of the values read. */
  async #scan(member: Member, checker: ViewChecker): Promise<number> {
    for (let totalBytes = 0; ;) {
      const { page, sizeBytes } = await member.call('scan')
      checker.check(page)
      totalBytes += sizeBytes
      if (page.length === 0) return totalBytes
    }
  }

  async #time(name: string, action: () => Promise<unknown>): Promise<void> {
    const startMs = performance.now()
    await action()
    this.#record(`${name}, s`, (performance.now() - startMs) / 1000)
  }

  #record(name: string, value: number): void {
    this.figures.set(name, [...(this.figures.get(name) ?? []), value])
  }
}
