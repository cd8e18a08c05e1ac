// Writes through a non-leader while the leader is repeatedly killed and leadership transferred. The node retries
// interrupted writes, so its clients see only a delay and nothing is applied twice.
import { afterEach, describe, expect, it } from 'vitest'
import { VALUE_LIMIT_MAX_BYTES } from '../../src/config/data-limits.js'
import { commandSize } from '../../src/state-machine/command-codec.js'
import { type Reply, RespClient } from '../../src/resp/resp-client.js'
import { AtlasCluster, cleanUp, poll } from './atlas-process.js'

const CLIENTS = 8
/** In-flight INCRs per client. */
const DEPTH = 4

/** A client that increments its own key, so any lost, duplicated or reordered write shows up in a reply. */
class CountingClient {
  readonly key: string
  count = 0
  isOver = false
  readonly running: Promise<void>

  constructor(key: string, port: number) {
    this.key = key
    this.running = this.#run(port)
  }

  async #run(port: number): Promise<void> {
    const client = await RespClient.connect(port)
    while (!this.isOver) {
      const replies = await Promise.all(Array.from({ length: DEPTH }, () => client.call('INCR', this.key)))
      expect(replies).toEqual(Array.from({ length: DEPTH }, (_, i): Reply => this.count + i + 1))
      this.count += DEPTH
    }
    client.close()
  }
}

describe('writes through a follower', () => {
  afterEach(cleanUp)

  it('writes that a non-leader forwards to the leader are applied exactly once, even when leaders are killed or leadership is transferred', {
    timeout: 360_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    await cluster.join('node-4', cluster.node('node-1').resp)
    const port = cluster.node('node-4').resp
    const operator = await RespClient.connect(port)
    // A learner never leads.
    expect(await operator.call('RAFT', 'DEMOTE', 'node-4')).toBe('OK')
    const clients = Array.from({ length: CLIENTS }, (_, i) => new CountingClient(`n-${i}`, port))
    const failed = Promise.all(clients.map(({ running }) => running)).then(() => {})
    const progress = async (): Promise<void> => {
      const targets = clients.map(({ count }) => count + 2 * DEPTH)
      await Promise.race([failed, poll(async () => clients.every(({ count }, i) => count >= (targets[i] ?? 0)))])
    }
    for (let round = 0; round < 2; round++) {
      await progress()
      const leader = await cluster.leader()
      await cluster.kill(leader)
      await progress()
      cluster.startNode(leader)
      await cluster.ready()
      for (const { id } of cluster.nodes.slice(0, 3)) {
        await operator.call('RAFT', 'TRANSFER', id)
        await progress()
      }
    }
    for (const client of clients) client.isOver = true
    await failed
    const voter = await RespClient.connect(cluster.node('node-1').resp)
    for (const { key, count } of clients) expect(await voter.call('GET', key)).toBe(String(count))
    expect(await operator.call('INFO', 'replication')).toContain('role:slave')
    voter.close()
    operator.close()
  })

  it('writes that a follower forwards to the leader have the same size limit and replies as writes sent directly to the leader', {
    timeout: 180_000,
  }, async () => {
    const cluster = await AtlasCluster.start()
    const command = { type: 'set', key: 'large', condition: 'always', expiry: null, returnPrevious: true } as const
    const room = VALUE_LIMIT_MAX_BYTES - commandSize({ ...command, value: new Uint8Array(0) })
    const large = 'x'.repeat(room - 8)
    expect(commandSize({ ...command, value: Buffer.from(large) })).toBeGreaterThan(VALUE_LIMIT_MAX_BYTES - 16)
    for (const { id, resp, http } of cluster.nodes) {
      const client = await RespClient.connect(resp)
      const lines = ['SET n 9223372036854775806', 'INCR n', 'INCR n', 'SET n 1 GET', 'SET n 2 GET', 'INCR n']
      const replies = await Promise.all(lines.map((line) => client.call(...line.split(' '))))
      // The test client parses integers as doubles, so this one is rounded.
      expect(replies.slice(0, 2)).toEqual(['OK', 2 ** 63])
      expect(String(replies[2])).toBe('Error: ERR increment or decrement would overflow')
      expect(replies.slice(3)).toEqual(['9223372036854775807', '1', 3])
      await client.call('DEL', 'large')
      expect(await client.call('SET', 'large', large, 'GET')).toBe(null)
      expect(await client.call('SET', 'large', large, 'GET')).toBe(large)
      const request = { method: 'PUT', body: JSON.stringify({ value: large }), headers: { 'Idempotency-Key': id } }
      expect((await fetch(`http://127.0.0.1:${http}/kv/large`, request)).status).toBe(200)
      client.close()
    }
  })
})
