// Users who intend one three-node cluster but start three single-node clusters get a warning.
import { describe, expect, it } from 'vitest'
import { resolveAtlasOptions } from '../../src/config/options.js'
import { singleNodeWarning } from '../../src/server/single-node-warning.js'

const warning = (line: string, address = '127.0.0.1:8080'): readonly string[] =>
  singleNodeWarning(resolveAtlasOptions(line.split(' '), {}) as never, address)

describe('singleNodeWarning', () => {
  it('the warning about an unintended single-node cluster names the flags that triggered it and the flags to add', () => {
    const [what, way] = warning('--raft-node-id node-2 --raft-addr 127.0.0.1:7001')
    expect(what).toMatch(/^CLUSTER OF ONE: no peers configured: .* though --raft-node-id, --raft-addr imply a cluster/)
    expect(way).toMatch(
      /--raft-peers node-1:127\.0\.0\.1:7000,node-3:127\.0\.0\.1:7002\. .*--raft-join 127\.0\.0\.1:8080\..*--raft=false/,
    )
  })

  it('the warning about an unintended single-node cluster suggests concrete --raft-peers if the node id ends in a number, and placeholders otherwise', () => {
    const of = (line: string) => /--raft-peers (\S+)\./.exec(warning(line)[1] ?? '')?.[1]
    expect(of('--raft-node-id node-1')).toBe('node-2:127.0.0.1:7001,node-3:127.0.0.1:7002')
    expect(of('--raft-node-id n3 --raft-addr 10.0.0.3:7000 --insecure')).toBe('n1:HOST:7000,n2:HOST:7000')
    expect(of('--raft-node-id here')).toBe('ID:HOST:PORT,ID:HOST:PORT')
  })

  it('the warning about an unintended single-node cluster is not logged if no cluster flag is given, or with --raft=false', () => {
    expect(warning('--listen 127.0.0.1:6380')).toEqual([])
    expect(warning('--raft=false --raft-node-id node-2')).toEqual([])
  })

  it('if --raft-join or --raft-peers is ignored because a directory already holds a cluster, the warning names the directory', () => {
    const [joining, way] = warning('--data-dir d --raft-node-id a --raft-join h:1', '')
    expect(joining).toMatch(/^CLUSTER OF ONE: --raft-join changes nothing, because "d" already holds a cluster/)
    expect(way).toMatch(/move "d" away .* --raft-join HOST:PORT\.$/)
    expect(warning('--data-dir d --raft-data-dir e --raft-node-id a --raft-peers b:h:1')[0]).toMatch(
      /--raft-peers changes nothing, because "d" with "e" already/,
    )
  })
})
