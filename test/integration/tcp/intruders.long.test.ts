// Each kind of unauthorized client connects 1,000 times to a cluster under writes: none gets in, and none disrupts the
// cluster.
import { afterEach, expect, it } from 'vitest'
import { makeAuthority, tlsFor } from './certificates.js'
import { IDS, ClusterUnderWrites } from './cluster.js'
import { intrudersOf, attemptConnection } from './intruders.js'

const COUNT = 1000
/**
 * Number of concurrent clients. One that is refused after a handshake holds its slot for a while, so some find no free
 * slot.
 */
const CONCURRENCY = 4

const authority = await makeAuthority({ cluster: 'c' })
const certificates = new Map(await Promise.all(IDS.map(async (id) => [id, await tlsFor(id, authority)] as const)))

let cluster: ClusterUnderWrites | null = null
afterEach(() => cluster?.stop())

it.each(await intrudersOf(authority))(
  'a cluster refuses 1,000 unauthorized connections with $kind, throttles its warnings about them, and fails no write',
  { timeout: 600_000 },
  async (intruder) => {
    const secret = 'a secret of more than sixteen characters'
    cluster = await ClusterUnderWrites.start((id) => ({ tls: certificates.get(id), secret }))
    const { term, members } = cluster
    const { transport, warnings } = members.find((member) => member.node.isLeader)!
    const begun = performance.now()
    let knocks = 0
    const hand = async (): Promise<void> => {
      while (transport.counters[intruder.counter] < COUNT) {
        await attemptConnection(transport.address, intruder, (knocks += 1))
      }
    }
    await Promise.all(Array.from({ length: CONCURRENCY }, hand))
    await cluster.writes(100)
    const { acknowledged, failed, held } = await cluster.end()
    expect(transport.counters[intruder.counter]).toBeGreaterThanOrEqual(COUNT)
    const told = warnings.filter((warning) => !warning.includes('too many are open'))
    expect(told.length).toBeLessThanOrEqual(1 + Math.floor((performance.now() - begun) / 10_000))
    for (const warning of told) expect(warning).toMatch(intruder.warning)
    expect([failed, held, cluster.term]).toEqual([[], IDS.map(() => acknowledged), term])
  },
)
