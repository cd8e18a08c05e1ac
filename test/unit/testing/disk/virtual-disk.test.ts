import { describe, expect, it } from 'vitest'
import type { LogEntry } from '../../../../src/core/types.js'
import type { LogStore } from '../../../../src/interfaces/log-store.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { runTurns, Timeline } from '../../../../src/testing/world/timeline.js'
import { VirtualDisk } from '../../../../src/testing/disk/virtual-disk.js'

const entry = (index: number, term: number): LogEntry => {
  return { index, term, type: 'command', timestamp: 0, data: Uint8Array.of(index) }
}

class LogDisk {
  readonly timeline = new Timeline()
  readonly misuses: string[] = []
  readonly disk: VirtualDisk
  gate = new ProcessGate(this.timeline)
  store: LogStore

  constructor(seed = 1n) {
    const watch = { onMisuse: (problem: string): void => void this.misuses.push(problem) }
    this.disk = new VirtualDisk({ timeline: this.timeline, random: new SimulationRandom(seed), watch })
    this.store = this.disk.attach(this.gate)
  }

  crash(): void {
    this.gate.kill()
    this.disk.crash()
    this.gate = new ProcessGate(this.timeline)
    this.store = this.disk.attach(this.gate)
  }

  run(): Promise<void> {
    return runTurns(() => this.timeline.step(Number.POSITIVE_INFINITY))
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    const settled = promise.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    )
    await this.run()
    const result = await settled
    if ('error' in result) throw result.error
    return result.value
  }
}

describe('VirtualDisk', () => {
  it("VirtualDisk recovers the term, the vote and the log's index and term ranges after a crash", async () => {
    const fixture = new LogDisk()
    await fixture.settle(
      fixture.store.write({ hardState: { currentTerm: 2, votedFor: 'a' }, entries: [entry(1, 1), entry(2, 2)] }),
    )
    await fixture.settle(fixture.store.write({ entries: [entry(3, 2)] }))
    fixture.crash()
    expect(await fixture.settle(fixture.store.open())).toEqual({
      hardState: { currentTerm: 2, votedFor: 'a' },
      firstIndex: 1,
      lastIndex: 3,
      previousTerm: 0,
      termRuns: [
        { first: 1, term: 1 },
        { first: 2, term: 2 },
      ],
      configurations: [],
      identity: null,
    })
  })

  it('VirtualDisk truncates the stored suffix in the write that replaces it', async () => {
    const fixture = new LogDisk()
    await fixture.settle(fixture.store.write({ entries: [entry(1, 1), entry(2, 1), entry(3, 1)] }))
    await fixture.settle(fixture.store.write({ entries: [entry(2, 2)] }))
    expect((await fixture.settle(fixture.store.open())).lastIndex).toBe(2)
    expect(await fixture.settle(fixture.store.read(1, 9, 100))).toEqual([entry(1, 1), entry(2, 2)])
  })

  it('a VirtualDisk write becomes visible only when it completes', async () => {
    const fixture = new LogDisk()
    const seen: string[] = []
    void fixture.store.write({ entries: [entry(1, 1)] }).then(() => seen.push('written'))
    expect(fixture.disk.lastIndex).toBe(0)
    await fixture.run()
    expect(seen).toEqual(['written'])
    expect(fixture.disk.lastIndex).toBe(1)
  })

  it("on a crash, the simulated disk keeps either all or none of an in-flight write, and the write's promise never settles", async () => {
    const outcomes = new Set<number>()
    for (let seed = 1n; seed <= 20n; seed++) {
      const fixture = new LogDisk(seed)
      const seen: string[] = []
      void fixture.store.write({ entries: [entry(1, 1), entry(2, 1)] }).then(
        () => seen.push('resolved'),
        () => seen.push('rejected'),
      )
      fixture.crash()
      await fixture.run()
      expect(seen).toEqual([])
      outcomes.add(fixture.disk.lastIndex)
    }
    expect([...outcomes].sort()).toEqual([0, 2])
  })

  it("VirtualDisk does not complete a crashed process's write after the restart", async () => {
    const fixture = new LogDisk(2n)
    void fixture.store.write({ entries: [entry(1, 1)] })
    fixture.crash()
    const kept = fixture.disk.lastIndex
    await fixture.settle(fixture.store.write({ hardState: { currentTerm: 5, votedFor: null } }))
    expect(fixture.disk.lastIndex).toBe(kept)
    expect(fixture.misuses).toEqual([])
  })

  it('the simulated disk rejects a failed write with RAFT_STORAGE, and reports any later write as a contract violation (H78)', async () => {
    const fixture = new LogDisk()
    fixture.disk.failNextWrite()
    await expect(fixture.settle(fixture.store.write({ entries: [entry(1, 1)] }))).rejects.toMatchObject({
      code: 'RAFT_STORAGE',
    })
    await fixture.settle(fixture.store.write({ entries: [entry(1, 1)] }))
    expect(fixture.misuses).toEqual(['write was called after a write had failed'])
  })

  it('a hung VirtualDisk completes no write, and works again after a crash (H87)', async () => {
    const fixture = new LogDisk()
    const seen: string[] = []
    fixture.disk.hang()
    void fixture.store.write({ entries: [entry(1, 1)] }).then(() => seen.push('written'))
    await fixture.run()
    expect(seen).toEqual([])
    fixture.crash()
    await fixture.settle(fixture.store.write({ hardState: { currentTerm: 1, votedFor: null } }))
    expect(fixture.disk.hardState.currentTerm).toBe(1)
  })

  it('VirtualDisk copies entry data on write and on read (H96)', async () => {
    const fixture = new LogDisk()
    const given = entry(1, 1)
    const written = fixture.store.write({ entries: [given] })
    given.data.fill(99)
    await fixture.settle(written)
    const [first] = await fixture.settle(fixture.store.read(1, 1, 100))
    expect(first?.data).toEqual(Uint8Array.of(1))
    first?.data.fill(77)
    expect(fixture.disk.entryAt(1)?.data).toEqual(Uint8Array.of(1))
  })

  it('VirtualDisk reads at least one entry, stops at maxBytes, and returns nothing past the end', async () => {
    const fixture = new LogDisk()
    await fixture.settle(fixture.store.write({ entries: [entry(1, 1), entry(2, 1), entry(3, 1)] }))
    expect(await fixture.settle(fixture.store.read(1, 3, 0))).toHaveLength(1)
    expect(await fixture.settle(fixture.store.read(1, 3, 2))).toHaveLength(2)
    expect(await fixture.settle(fixture.store.read(1, 3, 3))).toHaveLength(3)
    expect(await fixture.settle(fixture.store.read(4, 5, 3))).toEqual([])
  })

  it.each([
    [
      'a vote that changes within a term',
      { hardState: { currentTerm: 3, votedFor: 'b' } },
      /vote of term 3 changed from a to b/,
    ],
    ['a decreasing term', { hardState: { currentTerm: 2, votedFor: null } }, /currentTerm fell from 3 to 2/],
    ['a gap', { entries: [entry(3, 3)] }, /entry 3 leaves a gap behind 1/],
    ['entries that are not contiguous', { entries: [entry(2, 3), entry(4, 3)] }, /not contiguous/],
  ])('the simulated disk reports a log store contract violation for %s', async (_name, batch, problem) => {
    const fixture = new LogDisk()
    await fixture.settle(fixture.store.write({ hardState: { currentTerm: 3, votedFor: 'a' }, entries: [entry(1, 3)] }))
    await fixture.settle(fixture.store.write(batch))
    expect(fixture.misuses).toHaveLength(1)
    expect(fixture.misuses[0]).toMatch(problem)
  })

  it('VirtualDisk reports concurrent writes and calls after close as misuse', async () => {
    const fixture = new LogDisk()
    void fixture.store.write({ entries: [entry(1, 1)] })
    void fixture.store.write({ hardState: { currentTerm: 1, votedFor: null } })
    await fixture.settle(fixture.store.close())
    void fixture.store.read(1, 1, 1)
    expect(fixture.misuses).toEqual([
      'a write began while another was under way',
      'close was called during a write',
      'read was called after close',
    ])
  })

  it('VirtualDisk remembers every vote that was ever durable', async () => {
    const fixture = new LogDisk()
    await fixture.settle(fixture.store.write({ hardState: { currentTerm: 1, votedFor: 'a' } }))
    await fixture.settle(fixture.store.write({ hardState: { currentTerm: 2, votedFor: null } }))
    expect([fixture.disk.held.voteIn(1), fixture.disk.held.voteIn(2)]).toEqual(['a', undefined])
  })
})

describe('the markers of a VirtualDisk', () => {
  it('survive a crash, go back with a rollback, and are erased by a wipe', async () => {
    const log = new LogDisk()
    await log.store.markers!.write('name', 'copied')
    log.disk.takeCopy()
    await log.store.markers!.write('name', 'later')
    log.crash()
    expect(await log.store.markers!.read('name')).toBe('later')

    log.disk.putBack(log.disk.past.copy!)
    expect(await log.store.markers!.read('name')).toBe('copied')

    log.disk.wipe()
    expect(await log.store.markers!.read('name')).toBeNull()
  })
})
