import { describe, expect, it } from 'vitest'
import type { LogEntry } from '../../../../src/core/types.js'
import type { LogStore, LogWrite } from '../../../../src/interfaces/log-store.js'
import { STORAGE_BUGS } from '../../../tools/src/bugs/storage.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { runTurns, Timeline } from '../../../../src/testing/world/timeline.js'
import { VirtualClock } from '../../../../src/testing/world/virtual-clock.js'
import { VirtualDisk } from '../../../../src/testing/disk/virtual-disk.js'

const entry = (index: number, term = 1, sizeBytes = 1): LogEntry => {
  return { index, term, type: 'command', timestamp: 0, data: new Uint8Array(sizeBytes).fill(index) }
}

/** One node's virtual disk, with a new buggy log store on top for each incarnation. */
class BuggyStoreDisk {
  readonly timeline = new Timeline()
  readonly misuses: string[] = []
  readonly disk: VirtualDisk
  readonly #bug: string
  #incarnation = 0

  constructor(bug: string) {
    this.#bug = bug
    const watch = { onMisuse: (problem: string): void => void this.misuses.push(problem) }
    this.disk = new VirtualDisk({ timeline: this.timeline, random: new SimulationRandom(3n), watch })
  }

  store(seed = 1n): LogStore {
    this.#incarnation += 1
    const { timeline, disk } = this
    const gate = new ProcessGate(timeline)
    const clock = new VirtualClock({ timeline, gate, startsAtMs: 0, rate: 1, skewMs: 0 })
    const process = {
      id: 'n1',
      incarnation: this.#incarnation,
      timeline,
      disk,
      clock,
      random: new SimulationRandom(seed),
    }
    const wrong = STORAGE_BUGS[this.#bug]?.wrappers?.logStore
    expect(wrong, this.#bug).toBeDefined()
    return (wrong as NonNullable<typeof wrong>)(disk.attach(gate), process)
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    promise.catch(() => undefined)
    await runTurns(() => this.timeline.step(Number.POSITIVE_INFINITY))
    return promise
  }

  async write(store: LogStore, batch: LogWrite): Promise<void> {
    await this.settle(store.write(batch))
  }
}

describe('seeded log store bugs', () => {
  it('the seeded bug failed-write-repeated retries a failed write, which the simulated disk reports as misuse', async () => {
    const fixture = new BuggyStoreDisk('failed-write-repeated')
    fixture.disk.failNextWrite()
    await fixture.write(fixture.store(), { entries: [entry(1)] })
    expect(fixture.misuses).toEqual([expect.stringMatching(/after a write had failed/)])
  })

  it('the seeded bug failed-write-ignored reports a write as successful even though the disk failed', async () => {
    const fixture = new BuggyStoreDisk('failed-write-ignored')
    fixture.disk.failNextWrite()
    await expect(fixture.settle(fixture.store().write({ entries: [entry(1)] }))).resolves.toBeUndefined()
  })

  it('the seeded bug write-not-synced acknowledges writes before they are durable, but still writes them one at a time', async () => {
    const fixture = new BuggyStoreDisk('write-not-synced')
    const store = fixture.store()
    await store.write({ entries: [entry(1)] })
    await store.write({ entries: [entry(2)] })
    expect(fixture.disk.lastIndex).toBe(0)
    await fixture.settle(store.close())
    expect(fixture.disk.lastIndex).toBe(2)
    expect(fixture.misuses).toEqual([])
  })

  it('the seeded bug batch-cut-short drops the last entry of a multi-entry write', async () => {
    const fixture = new BuggyStoreDisk('batch-cut-short')
    const store = fixture.store()
    await fixture.write(store, { entries: [entry(1)] })
    expect(fixture.disk.lastIndex).toBe(1)
    await fixture.write(store, { entries: [entry(2), entry(3)] })
    expect(fixture.disk.lastIndex).toBe(2)
  })

  it("the seeded bug entries-before-hard-state persists a write's entries before its term and vote, not atomically", async () => {
    const fixture = new BuggyStoreDisk('entries-before-hard-state')
    const writing = fixture.store().write({ entries: [entry(1, 7)], hardState: { currentTerm: 7, votedFor: null } })
    const seen: number[][] = []
    await runTurns(() => {
      seen.push([fixture.disk.lastIndex, fixture.disk.hardState.currentTerm])
      return fixture.timeline.step(Number.POSITIVE_INFINITY)
    })
    await writing
    expect(seen).toContainEqual([1, 0])
    expect(seen.at(-1)).toEqual([1, 7])
  })

  it('the seeded bug truncated-suffix-stays leaves old entries at the end of the log when fewer entries overwrite them', async () => {
    const fixture = new BuggyStoreDisk('truncated-suffix-stays')
    const store = fixture.store()
    await fixture.write(store, { entries: [entry(1), entry(2), entry(3)] })
    await fixture.write(store, { entries: [entry(2, 2)] })
    expect(fixture.disk.entries.map(({ index, term }) => [index, term])).toEqual([
      [1, 1],
      [2, 2],
      [3, 1],
    ])
  })

  it('the seeded bug read-error-is-empty-log makes the store open with an empty log after some restarts', async () => {
    const fixture = new BuggyStoreDisk('read-error-is-empty-log')
    await fixture.write(fixture.store(), { entries: [entry(1)] })
    const lasts = new Set<number>()
    for (let seed = 1n; seed <= 20n; seed++) lasts.add((await fixture.settle(fixture.store(seed).open())).lastIndex)
    expect(lasts).toEqual(new Set([0, 1]))
  })

  it('the seeded bug last-batch-lost makes the store lose its last write when it is reopened', async () => {
    const fixture = new BuggyStoreDisk('last-batch-lost')
    const store = fixture.store()
    await fixture.write(store, { entries: [entry(1), entry(2)] })
    await fixture.write(store, { entries: [entry(3, 2), entry(4, 2)] })
    expect(await fixture.settle(fixture.store().open())).toMatchObject({
      lastIndex: 2,
      termRuns: [{ first: 1, term: 1 }],
    })
  })

  it("the seeded bug boot-count-not-stored persists log entries, but not the node's identity record with its boot count", async () => {
    const fixture = new BuggyStoreDisk('boot-count-not-stored')
    const identity = { clusterId: 'c', nonce: '', storeId: 's', bootCount: 1, leasePromiseMs: 0 }
    const store = fixture.store()
    await fixture.write(store, { identity })
    await fixture.write(store, { entries: [entry(1)] })
    expect(fixture.disk.identity).toBeNull()
    expect(fixture.disk.lastIndex).toBe(1)
  })

  it('the seeded bug large-entry-not-read makes read return no entries if the first entry alone exceeds maxBytes', async () => {
    const fixture = new BuggyStoreDisk('large-entry-not-read')
    const store = fixture.store()
    await fixture.write(store, { entries: [entry(1, 1, 50), entry(2, 1, 50)] })
    expect(await fixture.settle(store.read(1, 2, 10))).toEqual([])
    expect(await fixture.settle(store.read(1, 2, 60))).toHaveLength(1)
    expect(await fixture.settle(store.read(2, 2, 10))).toHaveLength(1)
  })
})
