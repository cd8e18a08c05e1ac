// Every options object rejects unknown options by name, so that a user who mistypes one doesn't assume that it is in
// effect.
import { describe, expect, it } from 'vitest'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'

describe('unknown options', () => {
  it.each<[string, (other: object) => unknown]>([
    ['TcpTransport', (other) => new TcpTransport({ listen: '127.0.0.1:0', ...other })],
    ['MemoryNetwork', (other) => new MemoryNetwork({ ...other })],
    ['walStorage', (other) => walStorage({ directory: 'nowhere', ...other })],
    ['levelStorage', (other) => levelStorage({ directory: 'nowhere', ...other })],
  ])('%s rejects an unknown option by name', (name, make) => {
    expect(() => make({})).not.toThrow()
    const error = {
      code: 'RAFT_INVALID_OPTION',
      message: expect.stringContaining(`unknown option of ${name} 'encryption'`),
    }
    expect(() => make({ encryption: true })).toThrow(expect.objectContaining(error))
  })

  it("new RaftNode rejects the unknown option 'peers', and suggests 'bootstrap'", () => {
    expect(() => new RaftNode({ id: 'a', peers: ['b'] } as never)).toThrow(/'peers': list .* in bootstrap, as /)
  })

  it('memoryStorage rejects a directory option, so that users do not assume their data is persisted', () => {
    const options = { directory: './data' }
    const make: (given: unknown) => unknown = memoryStorage
    expect(() => make(options)).toThrow(/walStorage/)
    expect(() => ['a', 'b'].map(make)).not.toThrow()
  })
})
