// What a node that is alone reports to users who may have intended a cluster.
import { describe, expect, it } from 'vitest'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { ignoredPeersError, noPeersRefusal, singleNodeWarning } from '../../src/server/single-node-warning.js'

const optionsOf = (line: string, environment = {}) => resolveAtlasOptions(line.split(' '), environment) as AtlasOptions

describe('the texts of a single node', () => {
  it('the warning about an unintended single-node cluster names the flags that triggered it and the flags to add', () => {
    expect(singleNodeWarning(optionsOf('--raft-node-id node-2 --raft-addr 127.0.0.1:7001'))).toMatch(
      /^CLUSTER OF ONE: no peers configured: .* though --raft-node-id, --raft-addr imply a cluster.*--raft-join 127\.0\.0\.1:6379\..*--raft=false/,
    )
  })

  it('the warning about an unintended single-node cluster is not logged if no cluster flag is given, or with --raft=false', () => {
    expect(singleNodeWarning(optionsOf('--listen 127.0.0.1:6380'))).toBeNull()
    expect(singleNodeWarning(optionsOf('--raft=false --raft-node-id node-2'))).toBeNull()
  })

  it('the refusal of writes suggests concrete --raft-peers if the node id ends in a number, and placeholders otherwise', () => {
    const of = (line: string) => /--raft-peers (\S+)\./.exec(noPeersRefusal(optionsOf(line)))?.[1]
    expect(of('--raft-node-id node-2 --raft-addr 127.0.0.1:7001')).toBe('node-1:127.0.0.1:7000,node-3:127.0.0.1:7002')
    expect(of('--raft-node-id n3 --raft-addr 10.0.0.3:7000 --insecure')).toBe('n1:HOST:7000,n2:HOST:7000')
    expect(of('--raft-node-id here')).toBe('ID:HOST:PORT,ID:HOST:PORT')
  })

  it('the error about ignored peers names the setting as it was given, and the directories to move', () => {
    expect(ignoredPeersError(optionsOf('--data-dir d --raft-node-id a --raft-join h:1 --listen :6380'))).toMatch(
      /without --raft-join, .* --raft-join 127\.0\.0\.1:6380\. To join the other cluster instead, move "d" away/,
    )
    const options = optionsOf('--data-dir d --raft-data-dir e --raft-node-id a', { HELIOS_RAFT_PEERS: 'b:h:1' })
    expect(ignoredPeersError(options)).toMatch(/without HELIOS_RAFT_PEERS, .* move "d" with "e" away/)
  })
})
