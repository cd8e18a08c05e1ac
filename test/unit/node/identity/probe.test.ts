// Tests how `probe()`, which asks who is at an address, classifies a transport's answers and errors. Only the outcome
// `absent` allows a bootstrap (H49).
import { RaftError } from 'helios-raft'
import { describe, expect, test, vi } from 'vitest'
import { probe } from '../../../../src/node/identity/probe.js'
import { probeError } from '../../../../src/transports/tcp/probe.js'

const address = 'b:1'
const throwing = (error: unknown) => (): never => {
  throw error
}

describe('probe', () => {
  test('probe() returns the id of the node that answers at an address', async () => {
    expect(await probe({ whoIsAt: async () => 'b' }, { address })).toEqual({ type: 'node', address, id: 'b' })
  })

  test.each<[string, string, Error]>([
    ['a RaftError RAFT_IDENTITY', 'refused', new RaftError('RAFT_IDENTITY', 'another cluster')],
    ['a RaftError RAFT_TIMEOUT', 'unknown', new RaftError('RAFT_TIMEOUT', 'no response')],
    ['a timeout that mentions RAFT_IDENTITY', 'unknown', new RaftError('RAFT_TIMEOUT', 'RAFT_IDENTITY:1 is silent')],
    ["a custom transport's Error that names RAFT_IDENTITY", 'refused', new Error('refused (RAFT_IDENTITY)')],
    ["a custom transport's Error that names EAI_AGAIN", 'unknown', new Error('getaddrinfo EAI_AGAIN b')],
    [
      "a custom transport's Error with the code ETIMEDOUT",
      'unknown',
      Object.assign(new Error('x'), { code: 'ETIMEDOUT' }),
    ],
    ["a custom transport's Error for a DNS server that is down", 'unknown', new Error('queryA ECONNREFUSED b')],
    ["a custom transport's Error for a DNS server that refuses", 'unknown', new Error('queryA EREFUSED b')],
    ["a custom transport's Error that names EAI_FAIL", 'unknown', new Error('getaddrinfo EAI_FAIL b')],
    ["a custom transport's Error for a closed port", 'absent', new Error('connect ECONNREFUSED 10.0.0.2:1')],
    ['any other plain Error', 'absent', new Error('no such node')],
    [
      "TCP's error for a closed port",
      'absent',
      probeError({ id: null, reason: 'ECONNREFUSED', counter: 'failedDials' }),
    ],
    ["TCP's error for a reset dial", 'unknown', probeError({ id: null, reason: 'ECONNRESET', counter: 'failedDials' })],
    ["TCP's error for a refused hello", 'refused', probeError({ id: null, reason: 'no', counter: 'refusedByPeers' })],
  ])("probe() classifies %s as '%s', whether the transport's whoIsAt rejects or throws", async (_, type, error) => {
    for (const whoIsAt of [() => Promise.reject(error), throwing(error)]) {
      expect(await probe({ whoIsAt }, { address })).toEqual({ type, address, reason: error.message })
    }
  })

  test("probe() with an expected node id reports 'node' if that node responds, 'absent' if it doesn't, and 'unknown' if the transport's answersAt throws", async () => {
    const answersAt = async (id: string, at: string) => id === 'b' && at === address
    const outcomes = await Promise.all([
      probe({ answersAt }, { address, expectedId: 'b' }),
      probe({ answersAt }, { address, expectedId: 'c' }),
      probe({ answersAt: throwing(new Error('broken')) }, { address, expectedId: 'b' }),
    ])
    expect(outcomes).toMatchObject([{ type: 'node', id: 'b' }, { type: 'absent' }, { type: 'unknown' }])
  })

  test("probe() reports 'unknown' if the transport lacks the required method (whoIsAt or answersAt)", async () => {
    const outcomes = await Promise.all([
      probe({ answersAt: async () => true }, { address }),
      probe({ whoIsAt: async () => 'b' }, { address, expectedId: 'b' }),
    ])
    expect(outcomes).toMatchObject([{ type: 'unknown' }, { type: 'unknown' }])
  })

  test('probe() never calls the transport synchronously, because it may itself be called from a transport callback (H99)', async () => {
    const whoIsAt = vi.fn(async () => 'b')
    const outcome = probe({ whoIsAt }, { address })
    expect(whoIsAt).not.toHaveBeenCalled()
    await outcome
    expect(whoIsAt).toHaveBeenCalledOnce()
  })
})
