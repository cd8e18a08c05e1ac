// WAIT counts Raft voters where Redis counts replicas, and has some errors of its own.
import { RaftError } from 'helios-raft'
import { beforeEach, describe, expect, it } from 'vitest'
import { CommandRunner, STATUS } from './resp-commands.js'

describe('WAIT', () => {
  let runner: CommandRunner
  let asked: unknown[][]

  function answer(held: number | Error, status: object = STATUS): void {
    runner = new CommandRunner(status)
    runner.replicas = async (...call) => {
      asked.push(call)
      if (held instanceof Error) throw held
      return held
    }
  }

  beforeEach(() => {
    asked = []
    answer(3)
  })

  it("the Redis WAIT command waits until the connection's last write is replicated, and returns how many other voters have that write", async () => {
    runner.session.lastWriteIndex = 41
    expect(await runner.ask('WAIT', '2', '500')).toBe(':2\r\n')
    expect(asked).toEqual([[41, 3, { timeoutMs: 500, signal: runner.client.closed }]])
  })

  it('a waiting WAIT counts as a blocked client in INFO until it ends, even with an error', async () => {
    answer(new RaftError('RAFT_STOPPED', 'stopped'))
    const blocked = () => /blocked_clients:(\d+)/.exec(runner.send('INFO', 'clients'))?.[1]
    const waiting = runner.ask('WAIT', '2', '0')
    expect(blocked()).toBe('1')
    await waiting
    expect(blocked()).toBe('0')
  })

  it('when the Redis WAIT command times out, it returns the number of replicas that have the write so far', async () => {
    answer(2)
    expect(await runner.ask('WAIT', '9', '500')).toBe(':1\r\n')
    // This node's own disk may be the slow one, so the count may be too low, but never too high.
    answer(0)
    expect(await runner.ask('WAIT', '9', '500')).toBe(':0\r\n')
  })

  it('the Redis WAIT command on a learner returns the full number of voters that have the write, without subtracting one for itself', async () => {
    answer(3, { ...STATUS, suffrage: 'learner' })
    expect(await runner.ask('WAIT', '3', '500')).toBe(':3\r\n')
    expect(asked[0]?.[1]).toBe(3)
  })

  it('the Redis WAIT command on a connection that has made no write returns how many other voters have the first log entry', async () => {
    expect(await runner.ask('WAIT', '0', '500')).toBe(':2\r\n')
    expect(asked[0]?.slice(0, 2)).toEqual([1, 1])
  })

  it('WAIT with timeout 0 has no time limit and ends if the client disconnects, but waits at most 1 s for 0 replicas', async () => {
    await runner.ask('WAIT', '1', '0')
    expect(asked[0]?.[2]).toEqual({ timeoutMs: Number.POSITIVE_INFINITY, signal: runner.client.ended })
    await runner.ask('WAIT', '0', '0')
    await runner.ask('WAIT', '-1', '0')
    expect(asked.slice(1)).toEqual(
      [1, 1].map((count) => [1, count, { timeoutMs: 1_000, signal: runner.client.closed }]),
    )
  })

  it('WAIT accepts the same maximum values as Redis', async () => {
    expect(await runner.ask('WAIT', '9223372036854775807', '9223372036854775807')).toBe(':2\r\n')
    expect(asked[0]?.slice(0, 2)).toEqual([1, 1_000_001])
    expect(asked[0]?.[2]).toMatchObject({ timeoutMs: 2 ** 31 - 1 })
  })

  it.each([
    [['1'], "ERR wrong number of arguments for 'wait' command"],
    [['a', '0'], 'ERR value is not an integer or out of range'],
    [['1.5', '0'], 'ERR value is not an integer or out of range'],
    [['9223372036854775808', '0'], 'ERR value is not an integer or out of range'],
    [['0', 'a'], 'ERR timeout is not an integer or out of range'],
    [['0', '99999999999999999999'], 'ERR timeout is not an integer or out of range'],
    [['0', '-1'], 'ERR timeout is negative'],
  ])('WAIT rejects the arguments %j as Redis does', async (args, line) => {
    expect(await runner.ask('WAIT', ...args)).toBe(`-${line}\r\n`)
    expect(asked).toEqual([])
  })

  it.each([
    [new RaftError('RAFT_ABORTED', 'x'), 'UNBLOCKED the client has closed its side'],
    [new RaftError('RAFT_OVERLOADED', 'x'), 'BUSY too many clients wait for replicas'],
    [new RaftError('RAFT_STOPPED', 'x'), 'CLUSTERDOWN this node is shutting down'],
    [new Error('secret'), 'ERR internal error; see the log of this node'],
  ])(
    'the Redis WAIT command returns the matching RESP error reply when waiting for replication fails with %s',
    async (error, line) => {
      answer(error)
      expect(await runner.ask('WAIT', '1', '10')).toBe(`-${line}\r\n`)
    },
  )
})
