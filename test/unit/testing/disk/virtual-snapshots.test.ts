import { describe, expect, it, test } from 'vitest'
import type { SnapshotStore } from '../../../../src/interfaces/snapshot-store.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { metaAt, collect } from '../../../../src/testing/suites/snapshot-fixture.js'
import { testSnapshotStore } from '../../../../src/testing/suites/snapshot-store-suite.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'
import type { DiskHit } from '../../../../src/testing/disk/disk-listener.js'
import { VirtualDisk } from '../../../../src/testing/disk/virtual-disk.js'

/** A virtual disk whose timeline runs automatically, so that the store's promises settle without manual stepping. */
class SnapshotDisk {
  readonly timeline = new Timeline()
  readonly misuses: string[] = []
  readonly hits: DiskHit[] = []
  readonly disk: VirtualDisk
  gate = new ProcessGate(this.timeline)
  #isOver = false

  constructor(seed = 1n) {
    this.disk = new VirtualDisk({
      timeline: this.timeline,
      random: new SimulationRandom(seed),
      watch: {
        onMisuse: (problem) => void this.misuses.push(problem),
        onHit: (hit) => void this.hits.push(hit),
      },
    })
    const turn = (): void => {
      while (this.timeline.step(Number.POSITIVE_INFINITY));
      if (!this.#isOver) setImmediate(turn)
    }
    turn()
  }

  attach(): SnapshotStore {
    return this.disk.attachSnapshots(this.gate)
  }

  crash(): SnapshotStore {
    this.gate.kill()
    this.disk.crash()
    this.gate = new ProcessGate(this.timeline)
    return this.attach()
  }

  end(): void {
    this.#isOver = true
  }
}

const NOTHING: AsyncIterable<Uint8Array> = (async function* () {})()

async function commit(store: SnapshotStore, index: number): Promise<void> {
  const sink = await store.create(metaAt(index))
  await sink.write(Uint8Array.of(index))
  await sink.commit()
}

async function latestIndex(store: SnapshotStore): Promise<number> {
  return (await store.latest())?.meta.lastIncludedIndex ?? 0
}

describe('the snapshot store of a simulated disk', () => {
  void testSnapshotStore(() => {
    const fixture = new SnapshotDisk()
    return {
      create: async () => fixture.attach(),
      reopen: async () => fixture.attach(),
      crash: async () => void fixture.crash(),
      destroy: async () => fixture.end(),
    }
  }, test)
})

describe('VirtualSnapshots', () => {
  it('a crash while the simulated snapshot store commits a snapshot leaves either the old or the new snapshot intact (H53)', async () => {
    const found = new Set<number>()
    for (let seed = 1n; seed <= 20n; seed++) {
      const fixture = new SnapshotDisk(seed)
      const store = fixture.attach()
      await commit(store, 5)
      const sink = await store.create(metaAt(9))
      await sink.write(Uint8Array.of(9))
      void sink.commit()
      const next = fixture.crash()
      const latest = await next.latest()
      const index = latest?.meta.lastIncludedIndex ?? 0
      found.add(index)
      expect(latest === null ? null : await collect(latest.read())).toEqual(Uint8Array.of(index))
      fixture.end()
    }
    expect([...found].sort()).toEqual([5, 9])
  })

  it('a commit to the simulated snapshot store rejects on a disk failure, and the snapshot may or may not have been saved', async () => {
    const found = new Set<number>()
    for (let seed = 1n; seed <= 20n; seed++) {
      const fixture = new SnapshotDisk(seed)
      const store = fixture.attach()
      await commit(store, 5)
      const sink = await store.create(metaAt(9))
      fixture.disk.failNextWrite()
      await expect(sink.commit()).rejects.toMatchObject({ code: 'RAFT_STORAGE' })
      expect(fixture.hits).toEqual(['failedSnapshot'])
      found.add(await latestIndex(store))
      fixture.end()
    }
    expect([...found].sort()).toEqual([5, 9])
  })

  it('writes to the simulated snapshot store fail while the disk is full, and never complete while the disk hangs', async () => {
    const fixture = new SnapshotDisk()
    const store = fixture.attach()
    const sink = await store.create(metaAt(5))
    fixture.disk.fill()
    await expect(sink.write(Uint8Array.of(1))).rejects.toThrow(/ENOSPC/)
    fixture.disk.free()
    fixture.disk.hang()
    let isWritten = false
    void sink.write(Uint8Array.of(2)).then(() => {
      isWritten = true
    })
    while (fixture.hits.length < 2) await new Promise((resolve) => setImmediate(resolve))
    expect(fixture.hits).toEqual(['failedSnapshot', 'hungSnapshot'])
    expect(isWritten).toBe(false)
    const next = fixture.crash()
    expect(await latestIndex(next)).toBe(0)
    await commit(next, 6)
    expect(await latestIndex(next)).toBe(6)
    fixture.end()
  })

  it('the simulated snapshot store fails to read a snapshot with a corrupt header or body, and works again after a newer snapshot is saved', async () => {
    const places = new Set<string>()
    for (let seed = 1n; seed <= 20n; seed++) {
      const fixture = new SnapshotDisk(seed)
      const store = fixture.attach()
      await commit(store, 5)
      expect(fixture.disk.snapshots.rot()).toBe(true)
      expect(fixture.disk.isRotten).toBe(true)
      const reading = store.latest().then(
        (snapshot) =>
          collect(snapshot?.read() ?? NOTHING).then(
            () => 'nowhere',
            () => 'behind',
          ),
        () => 'head',
      )
      places.add(await reading)
      expect(fixture.disk.snapshots.isDamageFound).toBe(true)
      await commit(store, 6)
      expect(fixture.disk.isRotten).toBe(false)
      expect(await collect((await store.latest())?.read() ?? NOTHING)).toEqual(Uint8Array.of(6))
      fixture.end()
    }
    expect([...places].sort()).toEqual(['behind', 'head'])
  })

  it('the simulated snapshot store reports a contract violation if a node starts writing a second snapshot while one is in progress (H56)', async () => {
    const fixture = new SnapshotDisk()
    const store = fixture.attach()
    await store.create(metaAt(5))
    await expect(store.create(metaAt(6))).rejects.toMatchObject({ code: 'RAFT_INVARIANT' })
    expect(fixture.misuses).toHaveLength(1)
    fixture.end()
  })
})
