// A node announces its client addresses to the cluster, and does so again if its membership record loses them.
import type { Member } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import { Announcer } from '../../src/server/announcer.js'

const ADDRESSES = { resp: 'h:63', http: 'h:80' }
const SELF: Member = { id: 'node-1', address: 'h:70', suffrage: 'voter' }
let announcer: Announcer | null = null

afterEach(() => announcer?.stop())

/** A node whose membership the test sets; `updated` resolves with each announcement. */
class FakeNode {
  readonly id = 'node-1'
  members: readonly Member[] = []
  announcements: object[] = []
  #listeners: (() => void)[] = []
  #onUpdate = (): void => {}

  async ready(): Promise<void> {}

  status() {
    return { configuration: { members: this.members } }
  }

  on(_name: 'configuration', listener: () => void): void {
    this.#listeners.push(listener)
  }

  async updateMember(id: string, { metadata }: { metadata: Record<string, string> }): Promise<void> {
    this.announcements.push(metadata)
    this.members = this.members.map((member) => (member.id === id ? { ...member, metadata } : member))
    this.#onUpdate()
  }

  /** Simulates a committed membership change. */
  set(members: readonly Member[]): void {
    this.members = members
    for (const listener of this.#listeners) listener()
  }

  updated(): Promise<void> {
    return new Promise((resolve) => (this.#onUpdate = resolve))
  }
}

/** Resolves after the announcer has checked the membership. */
const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

function announce(node: FakeNode): Promise<void> {
  announcer = new Announcer({ node: node as never, facts: ADDRESSES })
  return announcer.run()
}

describe('Announcer', () => {
  it('a node publishes its client addresses in its membership metadata if they are missing, and keeps the other metadata keys', async () => {
    const node = new FakeNode()
    node.members = [{ ...SELF, metadata: { zone: 'b' } }]
    const updated = node.updated()
    void announce(node)
    await updated
    expect(node.announcements).toEqual([{ zone: 'b', ...ADDRESSES }])
  })

  it('a node updates its membership metadata when its HTTP address changes', async () => {
    const node = new FakeNode()
    node.members = [{ ...SELF, metadata: ADDRESSES }]
    void announce(node)
    await nextTurn()
    const updated = node.updated()
    announcer?.change({ http: 'h:81' })
    await updated
    expect(node.announcements).toEqual([{ ...ADDRESSES, http: 'h:81' }])
  })

  it("Announcer publishes the node's client addresses again after the node is removed and re-added without them", async () => {
    const node = new FakeNode()
    node.members = [{ ...SELF, metadata: ADDRESSES }]
    void announce(node)
    await nextTurn()
    node.set([])
    await nextTurn()
    const updated = node.updated()
    node.set([SELF])
    await updated
    expect(node.announcements).toEqual([ADDRESSES])
  })

  it("the task that publishes a node's client addresses to the cluster ends on stop(), even if there was nothing to publish", async () => {
    const node = new FakeNode()
    node.members = [{ ...SELF, metadata: ADDRESSES }]
    const run = announce(node)
    await nextTurn()
    announcer?.stop()
    await run
    expect(node.announcements).toEqual([])
  })
})
