// The RESP error that a client gets for each node error.
import { RaftError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { raftErrorLine } from '../../src/resp/raft-errors.js'

describe('raftErrorLine', () => {
  it.each([
    ['RAFT_NO_LEADER', 'CLUSTERDOWN No raft leader'],
    ['RAFT_NOT_LEADER', 'CLUSTERDOWN the leader changed; not applied, try again'],
    ['RAFT_NOT_MEMBER', 'CLUSTERDOWN this node is not a member of the cluster (any more, or not yet); not applied'],
    ['RAFT_DIVERGED', 'CLUSTERDOWN the states of members differ; not applied: why'],
    ['RAFT_INVALID_CONFIGURATION', 'CLUSTERDOWN not applied: why'],
    ['RAFT_NO_SPACE', 'OOM the disks are nearly full; not applied: why'],
    ['RAFT_OVERLOADED', 'BUSY proposal queue is full'],
  ] as const)("the Raft error %s is sent to Redis clients as '%s'", (code, line) => {
    expect(raftErrorLine(new RaftError(code, 'why'))).toBe(line)
  })

  it('a path in the error about full disks is sent as UTF-8', () => {
    const line = raftErrorLine(new RaftError('RAFT_NO_SPACE', '/srv/数据'))
    expect(Buffer.from(line, 'latin1').toString()).toMatch(/: \/srv\/数据$/)
  })
})
