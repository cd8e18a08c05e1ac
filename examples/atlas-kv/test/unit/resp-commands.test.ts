// Replies that can't be compared with another server's, and the encoder in both protocols.
import { describe, expect, it } from 'vitest'
import { hashSlot } from '../../src/resp/hash-slot.js'
import { ReplyWriter } from '../../src/resp/reply-writer.js'
import { CommandRunner, STATUS } from './resp-commands.js'

describe('ReplyWriter', () => {
  const written = (protocol: 2 | 3, write: (writer: ReplyWriter) => void): string => {
    const writer = new ReplyWriter()
    writer.protocol = protocol
    write(writer)
    return writer.take()
  }

  it('ReplyWriter encodes nulls, maps, sets and verbatim strings for RESP2 and RESP3', () => {
    const all = (writer: ReplyWriter): void => {
      writer.null()
      writer.map(1)
      writer.set(2)
      writer.verbatim('x')
      writer.integer(2n ** 62n)
    }
    expect(written(2, all)).toBe('$-1\r\n*2\r\n*2\r\n$1\r\nx\r\n:4611686018427387904\r\n')
    expect(written(3, all)).toBe('_\r\n%1\r\n~2\r\n=5\r\ntxt:x\r\n:4611686018427387904\r\n')
  })

  it('ReplyWriter replaces line breaks in errors and simple strings', () => {
    expect(written(2, (writer) => writer.error('ERR a\r\n+OK'))).toBe('-ERR a  +OK\r\n')
    // The low bytes of these characters are CR and LF.
    expect(written(2, (writer) => writer.simple('a\u010d\u010ab\u00ff'))).toBe('+a  b\u00ff\r\n')
  })
})

describe('connection commands', () => {
  it('HELLO 3 switches the connection to RESP3, and HELLO 4 is rejected', async () => {
    const runner = new CommandRunner()
    expect(runner.send('HELLO', '4')).toBe('-NOPROTO unsupported protocol version\r\n')
    expect(runner.send('HELLO', '3', 'SETNAME', 'app')).toMatch(/^%7\r\n.*proto\r\n:3\r\n/s)
    expect(runner.send('CLIENT', 'GETNAME')).toBe('$3\r\napp\r\n')
    expect(runner.send('GET', 'nothing')).toBe('_\r\n')
    expect(await runner.ask('RESET')).toBe('+RESET\r\n')
    expect(runner.send('GET', 'nothing')).toBe('$-1\r\n')
  })

  it("with no password configured, 'AUTH default <password>' accepts any password, but AUTH without a user name returns an error", () => {
    const runner = new CommandRunner()
    expect(runner.send('AUTH', 'x')).toMatch(/^-ERR AUTH <password> called without any password configured/)
    expect(runner.send('AUTH', 'default', 'x')).toBe('+OK\r\n')
    expect(runner.send('AUTH', 'other', 'x')).toMatch(/^-WRONGPASS/)
    expect(runner.send('HELLO', '3', 'AUTH', 'other', 'x')).toMatch(/^-WRONGPASS/)
    expect(runner.send('HELLO', '2', 'AUTH', 'default', 'x', 'SETNAME', 'me')).toMatch(/^\*14/)
    expect(runner.session.protocol).toBe(2)
  })

  it("CONFIG GET supports redis-benchmark's queries and glob patterns", () => {
    const runner = new CommandRunner()
    expect(runner.send('CONFIG', 'GET', 'save')).toBe('*2\r\n$4\r\nsave\r\n$0\r\n\r\n')
    expect(runner.send('CONFIG', 'GET', 'append*')).toContain('appendonly\r\n$3\r\nyes')
    expect(runner.send('CONFIG', 'GET', 'a*a*a*a*a*b')).toBe('*0\r\n')
    expect(runner.send('CONFIG', 'SET', 'save', '')).toMatch(/^-ERR unknown subcommand 'SET'/)
  })

  it('COMMAND counts and describes all commands', () => {
    const runner = new CommandRunner()
    const count = Number(/^:(\d+)/.exec(runner.send('COMMAND', 'COUNT'))?.[1])
    expect(runner.send('COMMAND').startsWith(`*${count}\r\n`)).toBe(true)
    expect(runner.send('COMMAND', 'INFO', 'get', 'nope')).toMatch(/^\*2\r\n\*10\r\n\$3\r\nget\r\n:2\r\n.*\$-1\r\n$/s)
    expect(runner.send('COMMAND', 'DOCS')).toBe('*0\r\n')
  })

  it('client names cannot contain characters that would break a CLIENT LIST line', () => {
    const runner = new CommandRunner()
    expect(runner.send('CLIENT', 'SETNAME', 'a\nid=1')).toMatch(/^-ERR Client names cannot contain/)
    expect(runner.send('CLIENT', 'SETINFO', 'LIB-NAME', 'a b')).toMatch(/^-ERR lib-name cannot contain/)
    runner.send('CLIENT', 'SETNAME', 'app')
    expect(runner.send('CLIENT', 'LIST')).toContain('id=7 addr=127.0.0.1:5000 laddr=127.0.0.1:6379 name=app age=5 ')
  })
})

describe('INFO', () => {
  it('INFO shows every section by default, including the Raft fields', () => {
    const text = new CommandRunner().send('INFO')
    for (const title of ['Server', 'Clients', 'Memory', 'Persistence', 'Stats', 'Replication', 'Keyspace', 'Raft']) {
      expect(text).toContain(`# ${title}\r\n`)
    }
    expect(text.slice(text.indexOf('# Raft')).split('\r\n').slice(1, -2)).toEqual([
      'raft_enabled:true',
      'raft_node_id:node-1',
      'raft_state:Leader',
      'raft_leader:node-1',
      'raft_leader_addr:127.0.0.1:7000',
      'raft_term:3',
      'raft_commit_index:8',
      'raft_last_applied:7',
      'raft_last_log_index:9',
      'raft_snapshot_index:0',
      'raft_voters:2',
      'raft_learners:0',
      'raft_quorum_ok:1',
      'raft_last_contact_ms:0',
      'raft_read_consistency:linearizable',
      'raft_durability:every',
      'raft_cluster_id:cluster',
      'raft_founding_id:founding',
      'raft_pending_proposals:2',
      'raft_peer0:id=node-2,addr=127.0.0.1:7001,state=replicate,match=6,lag=3,last_contact_ms=12',
    ])
  })

  it('INFO shows only the requested sections, and a node without a leader as a disconnected replica', () => {
    const runner = new CommandRunner({ ...STATUS, role: 'preCandidate', leader: null, peers: [], quorumOk: false })
    const text = runner.send('INFO', 'RAFT', 'replication', 'nonsense')
    expect(text).toContain('raft_state:Candidate\r\nraft_leader:\r\nraft_leader_addr:\r\n')
    expect(text).toContain('role:slave\r\nmaster_host:\r\nmaster_port:\r\nmaster_link_status:down\r\n')
    expect(text).not.toContain('# Server')
  })

  it("INFO replication shows the leader's client address", () => {
    const leader = { ...STATUS.leader, metadata: { resp: '[::1]:6380' } }
    const text = new CommandRunner({ ...STATUS, role: 'follower', leader }).send('INFO', 'replication')
    expect(text).toContain('master_host:::1\r\nmaster_port:6380\r\n')
  })

  it("ROLE returns the replication role in Redis's format, on a leader and a follower", () => {
    const resp = { metadata: { resp: '[::1]:6380' } }
    const members = [STATUS.configuration.members[0], { ...STATUS.configuration.members[1], ...resp }]
    const leader = new CommandRunner({ ...STATUS, configuration: { members, votersOutgoing: [] } })
    expect(leader.send('ROLE')).toBe('*3\r\n$6\r\nmaster\r\n:9\r\n*1\r\n*3\r\n$3\r\n::1\r\n$4\r\n6380\r\n$1\r\n6\r\n')
    const follower = new CommandRunner({ ...STATUS, role: 'follower', leader: { ...STATUS.leader, ...resp } })
    expect(follower.send('ROLE')).toBe('*5\r\n$5\r\nslave\r\n$3\r\n::1\r\n:6380\r\n$9\r\nconnected\r\n:7\r\n')
  })

  it('INFO and HELLO report the same version and mode', () => {
    const runner = new CommandRunner()
    const [, version = '', mode = ''] = /redis_version:(.*)\r\n[^]*redis_mode:(.*)\r\n/.exec(runner.send('INFO')) ?? []
    const hello = runner.send('HELLO')
    expect(hello).toContain(`version\r\n$${version.length}\r\n${version}\r\n`)
    expect(hello).toContain(`mode\r\n$${mode.length}\r\n${mode}\r\n`)
    expect(mode).toBe('standalone')
  })

  it('INFO keyspace counts keys as Redis does', () => {
    const runner = new CommandRunner()
    expect(runner.send('INFO', 'keyspace')).not.toContain('db0')
    runner.send('MSET', 'a', '1', 'b', '2')
    runner.send('EXPIRE', 'a', '100')
    expect(runner.send('INFO', 'keyspace')).toContain('db0:keys=2,expires=1,avg_ttl=0')
  })
})

describe('hashSlot', () => {
  it('hashSlot maps keys to the same hash slots as Redis Cluster, including keys with {hash tags}', () => {
    expect(hashSlot('123456789')).toBe(12_739)
    expect(hashSlot('foo')).toBe(12_182)
    expect(hashSlot('{foo}bar')).toBe(12_182)
    expect(hashSlot('{}foo')).toBe(9_500)
    expect(hashSlot('')).toBe(0)
  })
})
