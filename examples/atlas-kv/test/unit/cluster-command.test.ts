// The topology that Redis Cluster clients get from the leader, a follower and a node without a leader.
import { describe, expect, it } from 'vitest'
import { clusterView } from '../../src/admin/node-view.js'
import { CommandRunner, STATUS } from './resp-commands.js'

const member = (id: string, port: number, resp?: string) => ({
  id,
  address: `10.0.0.${port % 10}:${port}`,
  suffrage: 'voter' as const,
  ...(resp === undefined ? {} : { metadata: { resp } }),
})
const MEMBERS = [
  member('node-1', 7001, '10.0.0.1:6379'),
  member('node-2', 7002, '[fd00::2]:6379'),
  member('node-3', 7003, 'three:6380'),
]
const peer = (id: string, lastContactMs: number | null) => ({ ...STATUS.peers[0], id, lastContactMs, matchIndex: 6 })
const seen = (changes: object, members = MEMBERS): CommandRunner =>
  new CommandRunner({ ...STATUS, configuration: { members, votersOutgoing: [] }, ...changes })
const LEADER = { leader: MEMBERS[0], peers: [peer('node-2', 5), peer('node-3', 5)] }
const FOLLOWER = { id: 'node-3', role: 'follower', leader: MEMBERS[1], peers: [] }

/** Hosts and ports of CLUSTER SLOTS, the owner first. */
const slots = async (runner: CommandRunner): Promise<string[]> =>
  [...(await runner.ask('CLUSTER', 'SLOTS')).matchAll(/\*4\r\n\$\d+\r\n(.*)\r\n:(\d+)\r\n/g)].map(
    ([, host, port]) => `${host} ${port}`,
  )

describe('CLUSTER', () => {
  it('in Redis CLUSTER replies, the leader and a follower both assign all hash slots to the leader and report the same node ids', async () => {
    expect(await slots(seen(LEADER))).toEqual(['10.0.0.1 6379', 'fd00::2 6379', 'three 6380'])
    expect(await slots(seen(FOLLOWER))).toEqual(['fd00::2 6379', '10.0.0.1 6379', 'three 6380'])
    expect(seen(LEADER).send('CLUSTER', 'SLOTS')).toMatch(/^\*1\r\n\*5\r\n:0\r\n:16383\r\n/)
    const ids = async (runner: CommandRunner): Promise<string[]> =>
      ((await runner.ask('CLUSTER', 'NODES')).match(/^[0-9a-f]{40}(?= )/gm) ?? []).sort()
    expect(await ids(seen(LEADER))).toEqual(await ids(seen(FOLLOWER)))
    expect(await ids(seen(LEADER))).toContain(seen(LEADER).send('CLUSTER', 'MYID').split('\r\n')[1])
  })

  it('CLUSTER SLOTS assigns all hash slots to the queried node if the leader is unreachable, and omits members that have no client address', async () => {
    expect((await slots(seen({ ...FOLLOWER, quorumOk: false })))[0]).toBe('three 6380')
    expect((await slots(seen({ ...FOLLOWER, leader: null })))[0]).toBe('three 6380')
    const [one = MEMBERS[0], , three = MEMBERS[0]] = MEMBERS
    expect(await slots(seen(FOLLOWER, [one, member('node-2', 7002, ''), three] as never))).toEqual([
      'three 6380',
      '10.0.0.1 6379',
    ])
    // If its own address isn't known yet, it reports the one that the client connected to.
    expect(await slots(seen(LEADER, [member('node-1', 7001, '')] as never))).toEqual(['127.0.0.1 6379'])
  })

  it('in a new cluster, the reply to CLUSTER SLOTS is delayed until the other members have published their client addresses', async () => {
    const status = { ...STATUS, ...LEADER, configuration: { members: [member('node-1', 7001)], votersOutgoing: [] } }
    const answer = new CommandRunner(status).ask('CLUSTER', 'SLOTS')
    status.configuration = { members: MEMBERS, votersOutgoing: [] }
    expect(await answer).toMatch(/^\*1\r\n\*5\r\n/)
  })

  it('members that do not respond to the leader are omitted from CLUSTER SLOTS and marked failed in CLUSTER NODES and SHARDS', async () => {
    const runner = seen({ ...LEADER, peers: [peer('node-2', null), peer('node-3', 60_000)] })
    expect(await slots(runner)).toEqual(['10.0.0.1 6379'])
    expect(runner.send('CLUSTER', 'NODES')).toMatch(/ three:6380@7003 slave,fail [0-9a-f]{40} 0 0 3 disconnected\n/)
    expect(runner.send('CLUSTER', 'SHARDS').match(/failed/g)).toHaveLength(2)
  })

  it('to answer CLUSTER SLOTS, a follower asks the leader which members are up, and lists every member if the leader does not reply', {
    tags: 'slow',
  }, async () => {
    const status = { ...STATUS, configuration: { members: MEMBERS, votersOutgoing: [] }, ...FOLLOWER }
    const asked = { ...STATUS, id: 'node-2', configuration: status.configuration, leader: MEMBERS[1] }
    const view = clusterView({ ...asked, peers: [peer('node-1', 60_000), peer('node-3', 5)] } as never)
    const slotsBy = (members: () => Promise<unknown>): Promise<string[]> =>
      slots(new CommandRunner(status, { members } as never))
    expect(await slotsBy(async () => view)).toEqual(['fd00::2 6379', 'three 6380'])
    expect(await slotsBy(() => new Promise(() => {}))).toEqual(['fd00::2 6379', '10.0.0.1 6379', 'three 6380'])
  })

  it('the Redis CLUSTER command reports the cluster as down when the node knows no members or has no quorum', () => {
    expect(seen({}, []).send('CLUSTER', 'SLOTS')).toMatch(/^-CLUSTERDOWN /)
    expect(seen(LEADER).send('CLUSTER', 'INFO')).toContain('cluster_state:ok\r\n')
    expect(seen({ quorumOk: false }).send('CLUSTER', 'INFO')).toContain('cluster_state:fail\r\n')
  })

  it('CLUSTER KEYSLOT, COUNTKEYSINSLOT and GETKEYSINSLOT find keys by slot', () => {
    const runner = new CommandRunner()
    runner.send('MSET', 'foo', '1', '{foo}b', '2', 'bar', '3')
    expect(runner.send('CLUSTER', 'KEYSLOT', 'foo')).toBe(':12182\r\n')
    expect(runner.send('CLUSTER', 'COUNTKEYSINSLOT', '12182')).toBe(':2\r\n')
    expect(runner.send('CLUSTER', 'GETKEYSINSLOT', '12182', '1')).toMatch(/^\*1\r\n/)
    expect(runner.send('CLUSTER', 'GETKEYSINSLOT', '12182', '0')).toBe('*0\r\n')
    expect(runner.send('CLUSTER', 'COUNTKEYSINSLOT', '16384')).toBe('-ERR Invalid slot\r\n')
  })
})
