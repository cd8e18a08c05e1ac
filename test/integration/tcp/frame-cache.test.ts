// TcpTransport encodes an AppendEntries once for all followers, but only if their messages are equal.
import { encodeMessage, type Message } from 'helios-raft'
import { expect, it, onTestFinished } from 'vitest'
import { KIND, Node, RawSocket, until } from './support.js'

type Fields = Required<Omit<Extract<Message, { type: 'appendEntries' }>, 'type'>>

const FIRST = { type: 'appendEntries', term: 2, addedAt: 1, prevLogIndex: 1, prevLogTerm: 1, leaderCommit: 0 } as const
/** Another value for every field. The type makes a new field fail to compile until it is listed here. */
const OTHER: Fields = {
  term: 3,
  addedAt: 2,
  prevLogIndex: 2,
  prevLogTerm: 2,
  leaderCommit: 1,
  entries: [{ index: 2, term: 1, type: 'command', timestamp: 0, data: Uint8Array.of(1) }],
  prevTermTimestamp: 5,
}

it.each(Object.entries(OTHER))(
  'two AppendEntries that differ only in %s are each sent as given',
  async (name, value) => {
    const leader = new Node('a')
    await leader.transport.start(leader)
    onTestFinished(() => leader.transport.stop())
    const followers = [await RawSocket.accepted(leader, 'b', 'bulk'), await RawSocket.accepted(leader, 'c', 'bulk')]
    await until(() => leader.statuses.length === 2, 'both are up')
    const plain: Message = { ...FIRST, entries: [] }
    const changed: Message = { ...plain, [name]: value }
    leader.transport.send({ id: 'b' }, changed)
    leader.transport.send({ id: 'c' }, plain)
    await until(() => followers.every(({ kinds }) => kinds.includes(KIND.message)), 'both have a message')
    expect(followers[0]!.received.includes(Buffer.from(encodeMessage(changed)))).toBe(true)
    expect(followers[1]!.received.includes(Buffer.from(encodeMessage(plain)))).toBe(true)
  },
)
