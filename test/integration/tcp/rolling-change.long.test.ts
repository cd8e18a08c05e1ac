// A cluster under writes changes how its nodes authenticate each other, one node at a time.
import type { TcpCredentials } from 'helios-raft/tcp'
import { afterEach, describe, expect, it } from 'vitest'
import { makeAuthority, tlsFor } from './certificates.js'
import { IDS, type Id, ClusterUnderWrites } from './cluster.js'

const authority = await makeAuthority()
const certificates = new Map(await Promise.all(IDS.map(async (id) => [id, await tlsFor(id, authority)] as const)))
const tls = (id: Id): TcpCredentials => ({ tls: certificates.get(id) })
const secret: TcpCredentials = { secret: 'a secret of more than sixteen characters' }

/** Not `reset`, which would look like a leader crash. */
const LOST = new Set(IDS.map((id) => `${id} closed`))

let cluster: ClusterUnderWrites | null = null
afterEach(() => cluster?.stop())

describe('rolling credential changes under writes', () => {
  it.each<[string, readonly ((id: Id) => TcpCredentials)[]]>([
    ['from plain connections to certificates', [() => ({}), (id) => ({ ...tls(id), insecure: true }), tls]],
    ['from plain connections to a secret', [() => ({}), () => ({ ...secret, insecure: true }), () => secret]],
    ['from a secret to certificates', [() => secret, (id) => ({ ...secret, ...tls(id) }), tls]],
  ])(
    'a cluster under write load switches its authentication %s without a leader change or a lost write',
    async (_, [first, ...steps]) => {
      cluster = await ClusterUnderWrites.start(first!)
      const { term, members } = cluster
      for (const credentialsOf of steps) {
        for (const { id, transport } of members) {
          await transport.updateCredentials(credentialsOf(id))
          await cluster.writes(5)
        }
      }
      const { acknowledged, failed, held } = await cluster.end()
      expect(failed).toEqual([])
      expect(held).toEqual(IDS.map(() => acknowledged))
      expect(cluster.term).toBe(term)
      // Connections opened in the old security mode have been closed.
      expect(new Set(members.flatMap(({ transport }) => transport.lost))).toEqual(LOST)
    },
  )

  it('a cluster under writes rotates its certificates without losing a connection', async () => {
    cluster = await ClusterUnderWrites.start(tls)
    for (let round = 0; round < 2; round += 1) {
      for (const { id, transport } of cluster.members) {
        await transport.updateCredentials({ tls: await tlsFor(id, authority) })
        await cluster.writes(10)
      }
    }
    const { acknowledged, failed, held } = await cluster.end()
    expect([failed, held]).toEqual([[], IDS.map(() => acknowledged)])
    expect(cluster.members.flatMap(({ transport }) => transport.lost)).toEqual([])
  })
})
