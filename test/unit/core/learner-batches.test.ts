// Tests that under load a leader sends entries to learners in batches, unless a call or a membership change needs them
// sooner.
import { describe, expect, it } from 'vitest'
import { between, CoreCluster } from '../../support/core-cluster.js'

/** Creates a cluster led by a, with the learners d and e, 1 ms after a write that every node has. */
function busyCluster(learnerBatchMs = 10) {
  const cluster = new CoreCluster({ learners: ['d', 'e'], learnerBatchMs })
  const write = (count = 1, id = 'a'): void => {
    cluster.node(id).propose(...Array.from({ length: count }, () => 'x'))
    cluster.settle()
  }
  const lagOf = (id: string): number => cluster.node('a').state.log.lastIndex - cluster.node(id).state.log.lastIndex
  cluster.elect('a')
  cluster.run(40)
  write()
  cluster.run(1)
  return { cluster, write, lagOf, lags: () => ['b', 'c', 'd', 'e'].map(lagOf) }
}

describe('batches for learners', () => {
  it('a write after an idle period reaches learners immediately, without batching', () => {
    const { cluster, lags } = busyCluster()
    expect(lags()).toEqual([0, 0, 0, 0])
    expect(cluster.node('e').state.commitIndex).toBe(2)
  })

  it('writes that closely follow another reach voters immediately, and learners when the batch interval ends', () => {
    const { cluster, write, lags } = busyCluster()
    write()
    cluster.run(8.5)
    write()
    expect(lags()).toEqual([0, 0, 2, 2])
    cluster.run(0.5)
    expect(lags()).toEqual([0, 0, 0, 0])
    cluster.run(5)
    expect(cluster.node('e').state.commitIndex).toBe(4)
  })

  it('under continuous writes, a learner gets one AppendEntries per batch interval', { tags: 'slow' }, () => {
    const { cluster, write } = busyCluster()
    const appends: Record<string, number> = { b: 0, c: 0, d: 0, e: 0 }
    cluster.onDeliver = ({ to, message }) => void (message.type === 'appendEntries' && (appends[to]! += 1))
    for (let ms = 0; ms < 100; ms++) {
      cluster.run(0.5)
      write()
      cluster.run(0.5)
    }
    expect(appends).toEqual({ b: 100, c: 100, d: 10, e: 10 })
  })

  it('writes made at the same instant reach learners in the same batch', () => {
    const { cluster, write, lags } = busyCluster()
    cluster.run(20)
    write()
    write()
    expect(lags()).toEqual([0, 0, 0, 0])
  })

  it("when one learner's late response makes the leader send it a batch of entries, the other learners get the batch too", () => {
    const { cluster, lags } = busyCluster()
    const writeUnansweredByD = (): void => {
      cluster.node('a').propose('x')
      cluster.settle((packet) => !between('d', 'a')(packet))
    }
    cluster.run(9)
    writeUnansweredByD()
    cluster.pass(1)
    writeUnansweredByD()
    cluster.pass(9)
    cluster.settle()
    expect(lags()).toEqual([0, 0, 0, 1])
    cluster.run(0)
    expect(lags()).toEqual([0, 0, 0, 0])
  })

  it('a learner that reconnects gets its missing entries without waiting for the batch interval', () => {
    const { cluster, write, lags } = busyCluster()
    write()
    cluster.node('a').peerStatus('d', 'up')
    cluster.settle()
    expect(lags()).toEqual([0, 0, 0, 1])
  })

  it('a learner gets its entries before the batch interval ends once 512 are waiting', () => {
    const { write, lagOf } = busyCluster()
    write(511)
    expect(lagOf('d')).toBe(511)
    write()
    expect(lagOf('d')).toBe(0)
  })

  it("a learner's own proposal is replicated to it immediately, while other learners wait for the batch interval", () => {
    const { cluster, write, lags } = busyCluster()
    write()
    write(1, 'd')
    expect(lags()).toEqual([0, 0, 0, 2])
    expect(cluster.node('d').state.commitIndex).toBe(4)
    cluster.run(9)
    expect(lags()).toEqual([0, 0, 0, 0])
  })

  it("a learner's linearizable read doesn't wait for the batch interval", () => {
    const { cluster, write, lags } = busyCluster()
    write()
    cluster.read('d')
    cluster.settle()
    expect(lags()).toEqual([0, 0, 0, 1])
    expect(cluster.node('d').state.commitIndex).toBe(3)
  })

  it('a learner that is removed under load gets the entry that removes it', () => {
    const { cluster, write } = busyCluster()
    write()
    cluster.node('a').change('remove', ['d'])
    cluster.settle()
    expect(cluster.node('d').state.log.lastIndex).toBe(4)
  })

  it('batching for learners resumes with the first write after a membership change is committed', () => {
    const { cluster, write, lagOf } = busyCluster()
    cluster.node('a').change('remove', ['d'])
    cluster.settle()
    write()
    expect(lagOf('e')).toBe(1)
  })

  it('a learnerBatchMs of 0 sends every write to learners immediately', () => {
    const { write, lags } = busyCluster(0)
    write()
    expect(lags()).toEqual([0, 0, 0, 0])
  })

  it('the batch interval for learners is capped at the heartbeat interval', () => {
    const { cluster, write, lagOf } = busyCluster(60_000)
    write()
    expect(lagOf('d')).toBe(1)
    cluster.run(29)
    expect(lagOf('d')).toBe(0)
  })
})
