// Transactions as clients send them, over a socket.
import { RaftError } from 'helios-raft'
import { Redis } from 'ioredis'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { RespServer } from '../../src/resp/resp-server.js'
import { CommandRunner } from './resp-commands.js'
import { respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

describe('MULTI over a socket', () => {
  let node: SingleNode
  let server: RespServer
  let client: Redis

  beforeEach(async () => {
    node = new SingleNode()
    server = respServerOf(node, { report: (error) => expect(error).toBeNull(), riseMs: 0 })
    await server.listen({ host: '127.0.0.1', port: 0 })
    server.serve()
    client = new Redis({ port: server.port, host: '127.0.0.1' })
    client.on('error', () => {})
  })

  afterEach(async () => {
    client.disconnect()
    await server.close()
  })

  it('a transaction is rejected and changes nothing while a member runs a release without transaction support', async () => {
    node.version = 1
    await client.set('other', '1')
    for (let i = 0; i < 3; i++) {
      await expect(client.multi().incr('paid').exec()).rejects.toThrow(/older release|EXECABORT/)
    }
    await expect(client.get('paid')).resolves.toBeNull()
    expect(node.calls.flat()).not.toContain('transaction')
    node.version = 2
    await client.set('other', '2')
    for (let i = 0; i < 3; i++) await client.multi().incr('paid').exec()
    await expect(client.get('paid')).resolves.toBe('3')
  })

  it('MULTI returns CLUSTERDOWN without a leader and LOADING while catching up, rather than blaming an older release', async () => {
    node.version = 1
    await client.set('other', '1')
    node.changes = { leader: null }
    await expect(client.call('MULTI')).rejects.toThrow('CLUSTERDOWN No raft leader')
    await expect(client.call('EXEC')).rejects.toThrow('EXECABORT')
    node.changes = { commitIndex: 9, lastApplied: 8 }
    await expect(client.call('MULTI')).rejects.toThrow('LOADING')
  })

  it('a transaction is a single log entry and returns all its results', async () => {
    await client.set('a', '1')
    node.calls.length = 0
    const replies = await client.multi().incr('a').get('a').set('b', 'x', 'EX', 100).mget('a', 'b').ping().exec()
    expect(replies).toEqual([
      [null, 2],
      [null, '2'],
      [null, 'OK'],
      [null, ['2', 'x']],
      [null, 'PONG'],
    ])
    expect(node.calls).toEqual([['transaction']])
  })

  it('a pipelined WATCH sees the writes that precede it', async () => {
    const replies = await client
      .pipeline([['set', 'k', '1'], ['watch', 'k'], ['multi'], ['incr', 'k'], ['exec']])
      .exec()
    expect(replies?.map(([, reply]) => reply)).toEqual(['OK', 'OK', 'OK', 'QUEUED', [2]])
    await client.watch('k')
    await client.set('k', '5')
    await expect(client.multi().incr('k').exec()).resolves.toBeNull()
    await expect(client.get('k')).resolves.toBe('5')
  })

  it('EXEC aborts the transaction if the preceding WATCH failed because the cluster had no leader', async () => {
    await client.set('k', '1')
    node.error = new RaftError('RAFT_NO_LEADER', 'x')
    await expect(client.watch('k')).rejects.toThrow('CLUSTERDOWN')
    node.error = null
    await expect(client.multi().incr('k').exec()).resolves.toBeNull()
  })

  it('a SELECT inside MULTI affects later commands only if the transaction ran', async () => {
    await client.set('k', 'zero')
    await client.watch('k')
    await client.set('k', 'changed')
    const refused = await client.pipeline([['multi'], ['select', '1'], ['exec'], ['set', 'k', 'still zero']]).exec()
    expect(refused?.[2]).toEqual([null, null])
    await expect(client.get('k')).resolves.toBe('still zero')
    await client.pipeline([['multi'], ['select', '1'], ['exec'], ['set', 'k', 'one']]).exec()
    await expect(client.get('k')).resolves.toBe('one')
    await client.select(0)
    await expect(client.get('k')).resolves.toBe('still zero')
  })
})

describe('a cluster at state version 1', () => {
  it('after a rejected SELECT, data commands fail until a supported database is selected', () => {
    const runner = new CommandRunner()
    runner.dataVersion.inForce = 1
    runner.send('SET', 'k', 'v')
    expect(runner.send('SELECT', '1')).toMatch(/^-ERR not run: a member of the cluster runs an older release/)
    expect(runner.send('SET', 'k', 'other')).toMatch(/^-ERR not run/)
    expect(runner.send('GET', 'k')).toMatch(/^-ERR not run/)
    expect(runner.send('SELECT', '0')).toBe('+OK\r\n')
    expect(runner.send('GET', 'k')).toBe('$1\r\nv\r\n')
  })

  it('at state machine version 1, only the commands that older releases cannot decode are rejected', () => {
    const runner = new CommandRunner()
    runner.dataVersion.inForce = 1
    expect(runner.send('GETSET', 'k', 'v')).toBe('$-1\r\n')
    expect(runner.send('SETNX', 'k', 'w')).toBe(':0\r\n')
    expect(runner.send('FLUSHALL')).toBe('+OK\r\n')
    for (const command of [
      ['GETDEL', 'k'],
      ['APPEND', 'k', 'v'],
      ['RENAME', 'k', 'l'],
      ['MSETNX', 'k', 'v'],
    ]) {
      expect(runner.send(...command), command[0]).toMatch(/^-ERR not run: a member/)
    }
  })
})

describe('MULTI', () => {
  it('a transaction too large for one log entry is aborted, and none of its commands run', () => {
    const runner = new CommandRunner()
    runner.send('MULTI')
    const value = 'x'.repeat(300 * 1024)
    expect(['a', 'b', 'c', 'd'].map((key) => runner.send('SET', key, value).slice(0, 7))).toEqual([
      '+QUEUED',
      '+QUEUED',
      '+QUEUED',
      '-ERR th',
    ])
    expect(runner.send('EXEC')).toMatch(/^-EXECABORT/)
    expect(runner.send('DBSIZE')).toBe(':0\r\n')
  })

  it('EXEC returns errors in place of failed commands, and a RESP3 null if a watched key changed', () => {
    const runner = new CommandRunner()
    runner.send('SET', 'text', 'x')
    runner.send('MULTI')
    runner.send('INCR', 'text')
    runner.send('INCR', 'n')
    expect(runner.send('EXEC')).toBe('*2\r\n-ERR value is not an integer or out of range\r\n:1\r\n')
    runner.send('HELLO', '3')
    runner.send('WATCH', 'n')
    runner.send('INCR', 'n')
    runner.send('MULTI')
    expect(runner.send('EXEC')).toBe('_\r\n')
  })
})
