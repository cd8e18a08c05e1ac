// Tests `proposeWithKey` of examples/guides/sessions, on three nodes in virtual time.
// @module-tag slow
import { type AnyRaftNode, msgpackCodec, type PlainStateMachine } from 'helios-raft'
import { SimulatedCluster } from 'helios-raft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { answersBytes, recordBytes } from '../../../src/node/replicated/session-record.js'
import { MAX_TABLE_BYTES } from '../../../src/node/replicated/session-table.js'
import { numbersIn } from './pages.js'
import { read } from './references.js'
import { importExample } from '../../integration/docs/guide-examples.js'

const PAGE = 'docs/how-to/exactly-once-clients.md'
const { createPayments, proposeWithKey } = (await importExample('sessions/payments.mjs')) as {
  readonly createPayments: () => PlainStateMachine<{ total: number }, object, object>
  readonly proposeWithKey: (node: AnyRaftNode, key: string, command: object) => Promise<unknown>
}

async function payments() {
  const cluster = new SimulatedCluster({ stateMachine: createPayments, seed: 1 })
  onTestFinished(async () => await cluster[Symbol.asyncDispose]())
  await cluster.advance(3_000)
  const send = (id: string, key: string, amount: number) => proposeWithKey(cluster.nodes.get(id)!, key, { amount })
  return { cluster, send, pay: (id: string, key: string, amount: number) => cluster.settle(send(id, key, amount)) }
}

describe('the idempotency key sample', () => {
  it('proposeWithKey returns the original result for a repeated key on any node and after a restart, and refuses that key for a different command', {
    tags: 'slow',
  }, async () => {
    const { cluster, pay } = await payments()
    expect([await pay('n1', 'k', 5), await pay('n2', 'other', 1)]).toEqual([{ total: 5 }, { total: 6 }])
    for (const type of ['snapshot', 'crash', 'restart'] as const) {
      for (const node of ['n1', 'n2', 'n3']) await cluster.inject({ type, node })
      await cluster.advance(2_000)
    }
    await expect(pay('n2', 'k', 9)).rejects.toThrow('the key k was used for another command')
    expect([await pay('n3', 'k', 5), await pay('n3', 'third', 1)]).toEqual([{ total: 5 }, { total: 7 }])
  })

  it('proposeWithKey applies only one of several concurrent requests with one key', { tags: 'slow' }, async () => {
    const { cluster, send, pay } = await payments()
    const requests = [send('n1', 'k', 5), send('n1', 'k', 5), send('n1', 'k', 9), send('n2', 'k', 5)]
    const settled = await cluster.settle(Promise.allSettled(requests))
    const answers = settled.map((each) => (each.status === 'fulfilled' ? each.value : 'refused'))
    expect(answers).toEqual([{ total: 5 }, { total: 5 }, 'refused', { total: 5 }])
    expect(await pay('n3', 'other', 1)).toEqual({ total: 6 })
  })

  it('proposeWithKey reports an unknown outcome for a retry without a quorum, because an earlier attempt may have run', {
    tags: 'slow',
  }, async () => {
    const { cluster, pay } = await payments()
    await pay('n1', 'k', 5)
    for (const node of ['n2', 'n3']) await cluster.inject({ type: 'crash', node })
    await cluster.advance(5_000)
    await expect(pay('n1', 'k', 5)).rejects.toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'unknown' })

    await cluster.inject({ type: 'restart', node: 'n2' })
    expect(await pay('n1', 'k', 5)).toEqual({ total: 5 })
  })

  it('proposeWithKey refuses a key that is missing or longer than 124 bytes', { tags: 'slow' }, async () => {
    const { pay } = await payments()
    for (const key of [undefined, '']) await expect(pay('n1', key as string, 5)).rejects.toThrow('key is missing')
    await expect(pay('n1', 'k'.repeat(125), 5)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    expect(await pay('n1', 'k'.repeat(124), 5)).toEqual({ total: 5 })
  })

  it('a request with an idempotency key costs the log entries and bytes that the guide states', async () => {
    const { cluster, pay } = await payments()
    const before = cluster.leader!.status().commitIndex
    await pay(cluster.leader!.id, 'k', 5)
    expect(cluster.leader!.status().commitIndex - before).toBe(2)

    const data = msgpackCodec.encode({ total: 5, fingerprint: 'f'.repeat(43) })
    const keyBytes = recordBytes({
      answersBytes: answersBytes([{ type: 'value', sequence: 1, index: 1, term: 1, data }]),
    })
    const keys = MAX_TABLE_BYTES / keyBytes
    const figures = [keyBytes - data.length, Math.floor(keys / 5_000) * 5_000, Math.floor(keys / 3_600)]
    expect(numbersIn(read(PAGE))).toEqual(expect.arrayContaining(figures))
  })
})
