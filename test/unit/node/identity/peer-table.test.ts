// Tests the node's table of peers: their connections, handshake messages (hellos) and refused handshakes, and the size
// limit of each.
import { describe, expect, test } from 'vitest'
import { MAX_PEERS, MAX_REFUSALS, type PeerHello, PeerTable } from '../../../../src/node/identity/peer-table.js'
import { identityError } from '../../../../src/node/identity/store-identity.js'
import { TestClock } from '../../../support/test-cluster.js'

const HELLO = { storeId: 'store' } as PeerHello
const REFUSAL = { error: identityError('refused'), storeId: 'store', isEmpty: true }

function createTable() {
  const clock = new TestClock()
  return { clock, table: new PeerTable(clock) }
}

describe('PeerTable', () => {
  test("a repeated 'up' status does not restart the time for which a peer has been connected", async () => {
    const { clock, table } = createTable()
    table.onStatus('b', 'up')
    await clock.run(100)
    table.onStatus('c', 'up')
    table.onStatus('b', 'up')
    expect([table.connected, table.connectedFor(100)]).toEqual([['b', 'c'], ['b']])
  })

  test('the time at which a peer reset its connection survives failed redials, and is cleared when it reconnects', async () => {
    const { clock, table } = createTable()
    const resetAt = clock.now()
    table.onStatus('b', 'reset')
    await clock.run(100)
    table.onStatus('b', 'closed')
    expect([table.resetAt('b'), table.isUnreachable('b')]).toEqual([resetAt, true])
    table.onStatus('b', 'up')
    expect([table.resetAt('b'), table.isUnreachable('b')]).toEqual([Number.NEGATIVE_INFINITY, false])
  })

  test('a peer that answers a probe message during bootstrap counts as present, though not as connected, until the transport reports its connection closed', () => {
    const { table } = createTable()
    table.onProbeResponse('b')
    expect([table.isPresent('b'), table.isConnected('b')]).toEqual([true, false])
    table.onStatus('b', 'closed')
    expect(table.isPresent('b')).toBe(false)
  })

  test("refusalOf() returns a peer's refused handshake until it is older than the given maximum age, or the peer is accepted", async () => {
    const { clock, table } = createTable()
    table.onRefused('b', REFUSAL)
    await clock.run(100)
    expect([table.refusalOf('b', 99), table.refusalOf('b', 100)]).toMatchObject([null, REFUSAL])
    table.onAccepted('b')
    expect(table.refusalOf('b', 100)).toBeNull()
  })

  test("a connected peer's handshake message (hello) is not evicted from the peer table, however many short-lived peers follow", () => {
    const { table } = createTable()
    table.onHello('voter', HELLO)
    table.onStatus('voter', 'up')
    for (let index = 0; index < MAX_PEERS; index++) table.onHello(`p${index}`, HELLO)
    expect([table.helloOf('voter'), table.helloOf('p0'), table.hellos.length]).toEqual([HELLO, null, MAX_PEERS])
  })

  type Case = [string, number, (table: PeerTable, id: string) => void, (table: PeerTable, id: string) => boolean]
  test.each<Case>([
    ['connection', MAX_PEERS, (table, id) => table.onStatus(id, 'up'), (table, id) => table.isConnected(id)],
    ['lost connection', MAX_PEERS, (table, id) => table.onStatus(id, 'reset'), (table, id) => table.isUnreachable(id)],
    ['probe response', MAX_PEERS, (table, id) => table.onProbeResponse(id), (table, id) => table.isPresent(id)],
    ['hello', MAX_PEERS, (table, id) => table.onHello(id, HELLO), (table, id) => table.helloOf(id) !== null],
    [
      'refusal',
      MAX_REFUSALS,
      (table, id) => table.onRefused(id, REFUSAL),
      (table, id) => table.refusalOf(id, 0) !== null,
    ],
  ])('the peer table evicts the oldest %s once it has more than %i', (_, limit, record, has) => {
    const keepsOldest = (count: number): boolean => {
      const { table } = createTable()
      for (let index = 0; index < count; index++) record(table, `p${index}`)
      return has(table, 'p0')
    }
    expect([limit - 1, limit, limit + 1].map(keepsOldest)).toEqual([true, true, false])
  })
})
