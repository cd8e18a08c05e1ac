// A test cluster whose state machines sum the values that sessions propose.
import type { Session } from 'helios-raft'
import { expect } from 'vitest'
import { TestCluster, type TestNode } from '../../../support/test-cluster.js'

export class SessionCluster extends TestCluster {
  open(node: TestNode, options = {}): Promise<Session<Uint8Array, number>> {
    return this.settled(node.openSession(options))
  }

  /** Waits until every node has applied all committed entries, then checks that each has the sum `total`. */
  async expectTotal(total: number): Promise<void> {
    const { commitIndex } = this.leader.status()
    await this.runUntil(() => [...this.nodes.values()].every((node) => node.status().lastApplied >= commitIndex))
    expect(this.ids.map((id) => this.machine(id).total)).toEqual(this.ids.map(() => total))
  }
}
