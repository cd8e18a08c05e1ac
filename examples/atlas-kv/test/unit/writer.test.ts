// How a write reaches the log: proposed directly on a leader, otherwise through a small pool of sessions shared by all
// connections.
import { RaftError, type SessionOptions } from 'helios-raft'
import { beforeEach, describe, expect, it } from 'vitest'
import { MAX_FORWARD_SESSIONS, MAX_KEPT_BYTES, TURN_BYTES, TURN_COMMANDS } from '../../src/node/forward-sessions.js'
import { WRITE_MS, Writer } from '../../src/node/writer.js'
import type { KvCommand, KvResult } from '../../src/state-machine/command.js'
import { set } from './commands.js'

const INCR: KvCommand = { type: 'increment', key: 'n', by: 1n }
const GETSET: KvCommand = { ...set('k', 'v'), returnPrevious: true }
const unknown = (code: 'RAFT_TIMEOUT' | 'RAFT_SESSION_EXPIRED') => new RaftError(code, 'x', { outcome: 'unknown' })

/** A fake node and its sessions. Each call is recorded and returns the configured result. */
class FakeNode {
  isLeader = false
  /** `open 1`, `1: increment`, `close 1`; `increment` for a command that was proposed without a session. */
  readonly log: string[] = []
  readonly timeouts: (number | undefined)[] = []
  /** Errors thrown by the next calls of each kind, in order. */
  readonly openErrors: unknown[] = []
  readonly sessionErrors: unknown[] = []
  readonly proposeErrors: unknown[] = []
  /** The option that the most recent session was opened with. */
  forgetsAbandonedCalls: boolean | undefined
  result: KvResult = 1
  onProposed = (): void => {}
  gate: Promise<void> = Promise.resolve()
  #opened = 0

  /** The proposals in sessions. */
  get calls(): readonly string[] {
    return this.log.filter((line) => /^\d+:/u.test(line))
  }

  async proposeMany(commands: readonly KvCommand[]): Promise<unknown> {
    this.log.push(commands.map(({ type }) => type).join(' '))
    this.onProposed()
    return this.#answer(commands, this.proposeErrors)
  }

  async openSession({ timeoutMs, forgetAbandonedCalls }: SessionOptions): Promise<unknown> {
    this.forgetsAbandonedCalls = forgetAbandonedCalls
    this.#opened += 1
    const number = this.#opened
    this.log.push(`open ${number}`)
    this.timeouts.push(timeoutMs)
    await this.gate
    const error = this.openErrors.shift()
    if (error !== undefined) throw error
    return {
      proposeMany: async (commands: readonly KvCommand[], options: { timeoutMs: number }) => {
        this.log.push(`${number}: ${commands.map(({ type }) => type).join(' ')}`)
        this.timeouts.push(options.timeoutMs)
        await this.gate
        return this.#answer(commands, this.sessionErrors)
      },
      close: async () => {
        this.log.push(`close ${number}`)
      },
    }
  }

  #answer(commands: readonly KvCommand[], errors: unknown[]): unknown {
    const error = errors.shift() ?? null
    if (error !== null) throw error
    return commands.map((_, i) => ({ index: i + 1, term: 1, result: this.result }))
  }
}

describe('Writer', () => {
  let node: FakeNode
  let writer: Writer
  let time: number

  beforeEach(() => {
    node = new FakeNode()
    time = 0
    writer = new Writer({ node: node as never, now: () => time })
  })

  it('on a follower with a full disk, Writer lets the node refuse a write instead of waiting for a session', async () => {
    writer = new Writer({ node: node as never, now: () => time, isDiskFull: () => true })
    node.proposeErrors.push(new RaftError('RAFT_NO_SPACE', 'full'))
    await expect(writer.write([INCR])).rejects.toMatchObject({ code: 'RAFT_NO_SPACE' })
    expect(node.log).toEqual(['increment'])
  })

  it('on the leader, Writer proposes writes directly, without opening a client session', async () => {
    node.isLeader = true
    await writer.write([INCR, GETSET, GETSET])
    expect(node.log).toEqual(['increment set set'])
    expect(writer.endsAppend(GETSET)).toBe(false)
  })

  it("the leader proposes each client's write separately, so a timeout of one write does not fail the others", async () => {
    node.isLeader = true
    const error = unknown('RAFT_TIMEOUT')
    node.proposeErrors.push(null, error)
    const writes = [[INCR], [INCR], [INCR, INCR]].map((commands) => writer.write(commands))
    expect((await Promise.allSettled(writes)).map(({ status }) => status)).toEqual([
      'fulfilled',
      'rejected',
      'fulfilled',
    ])
    expect(node.log).toEqual(['increment', 'increment', 'increment increment'])
  })

  it('on a follower, Writer reuses one client session and forwards pipelined commands to the leader in one call', async () => {
    expect(await writer.write([INCR, INCR])).toHaveLength(2)
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', '1: increment increment', '1: increment'])
  })

  it('a write rejected because the node lost leadership is forwarded to the new leader, keeping its original deadline', async () => {
    node.isLeader = true
    node.proposeErrors.push(new RaftError('RAFT_LEADERSHIP_LOST', 'x'))
    node.onProposed = () => {
      time += 10
    }
    await writer.write([INCR])
    expect(node.log).toEqual(['increment', 'open 1', '1: increment'])
    expect(node.timeouts).toEqual([WRITE_MS - 10, WRITE_MS - 10])
  })

  it.each([
    ['unknown', new RaftError('RAFT_LEADERSHIP_LOST', 'x', { outcome: 'unknown' })],
    ['final', new RaftError('RAFT_TOO_LARGE', 'x')],
  ])('on the leader, a client write that fails is not retried if the failure is classed as %s', async (_, error) => {
    node.isLeader = true
    node.proposeErrors.push(error)
    await expect(writer.write([INCR])).rejects.toBe(error)
    expect(node.log).toEqual(['increment'])
  })

  it('when a follower forwards several writes to the leader in one client session, a timeout of one write does not fail the other writes', async () => {
    await writer.write([INCR])
    const error = unknown('RAFT_TIMEOUT')
    node.sessionErrors.push(null, null, error)
    const writes = [[INCR], [INCR], [INCR, INCR], [INCR]].map((commands) => writer.write(commands))
    const fates = (await Promise.allSettled(writes)).map(({ status }) => status)
    expect(fates).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
    expect(node.log).toEqual([
      'open 1',
      '1: increment',
      '1: increment',
      '1: increment',
      '1: increment increment',
      '1: increment',
    ])
  })

  it.each([
    ['commands', Array.from({ length: TURN_COMMANDS }, () => INCR)],
    ['bytes', [set('k', 'v'.repeat(TURN_BYTES))]],
  ])(
    "a follower forwards further writes to the leader in another client session once a session's batch reaches its limit on %s",
    async (_, commands) => {
      await Promise.all([[INCR], [INCR], commands, [INCR]].map((each) => writer.write(each)))
      expect(node.calls.map((line) => line.split(':')[0])).toEqual(['1', '1', '2', '3'])
    },
  )

  it('a follower forwards concurrent GETSET writes in separate client sessions, and shares sessions only once MAX_FORWARD_SESSIONS are open', async () => {
    let open = (): void => {}
    node.gate = new Promise((resolve) => (open = resolve))
    const writes = Array.from({ length: MAX_FORWARD_SESSIONS + 1 }, () => writer.write([GETSET]))
    open()
    await Promise.all(writes)
    expect(node.log.filter((line) => line.startsWith('open'))).toHaveLength(MAX_FORWARD_SESSIONS)
    expect(node.log.filter((line) => line === '1: set')).toHaveLength(2)
    expect(node.log.filter((line) => line === `${MAX_FORWARD_SESSIONS}: set`)).toHaveLength(1)
  })

  it('a follower keeps using the same client session after a write that it forwarded to the leader times out with an unknown outcome', async () => {
    const error = unknown('RAFT_TIMEOUT')
    node.sessionErrors.push(error)
    await expect(writer.write([INCR])).rejects.toBe(error)
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', '1: increment', '1: increment'])
    expect(node.forgetsAbandonedCalls).toBe(true)
  })

  it('a follower closes its client session after a forwarded GETSET has an unknown outcome, as the session may have cached a large result', async () => {
    node.sessionErrors.push(unknown('RAFT_TIMEOUT'))
    await expect(writer.write([GETSET])).rejects.toMatchObject({ outcome: 'unknown' })
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', '1: set', 'close 1', 'open 2', '2: increment'])
  })

  it('Writer keeps using its client session after a forwarded write is rejected without being applied', async () => {
    node.sessionErrors.push(new RaftError('RAFT_TIMEOUT', 'x'))
    await expect(writer.write([GETSET])).rejects.toMatchObject({ outcome: 'rejected' })
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', '1: set', '1: increment'])
  })

  it('a forwarded write that is rejected because its client session expired is retried in a new session, not in an equally old idle session', {
    tags: 'slow',
  }, async () => {
    // The first write starts immediately, and the others together in one turn.
    await Promise.all([INCR, GETSET, GETSET].map((command) => writer.write([command])))
    node.log.splice(0)
    node.sessionErrors.push(new RaftError('RAFT_SESSION_EXPIRED', 'x'))
    await writer.write([INCR])
    expect(node.log).toEqual(['1: increment', 'close 1', 'open 3', '3: increment'])
  })

  it('Writer does not retry a forwarded write if its session expired and the write may already have been applied', async () => {
    node.sessionErrors.push(unknown('RAFT_SESSION_EXPIRED'))
    await expect(writer.write([INCR])).rejects.toMatchObject({ outcome: 'unknown' })
    expect(node.log).toEqual(['open 1', '1: increment', 'close 1'])
  })

  it('if a follower times out opening a client session to forward a write, the write is reported as not applied, and the next write opens a new session', async () => {
    node.openErrors.push(unknown('RAFT_TIMEOUT'))
    await expect(writer.write([INCR])).rejects.toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'rejected' })
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', 'open 2', '2: increment'])
  })

  it("Writer proposes a write without a client session when the cluster's session limit is reached", async () => {
    node.openErrors.push(new RaftError('RAFT_OVERLOADED', 'x'))
    await writer.write([INCR])
    node.sessionErrors.push(new RaftError('RAFT_OVERLOADED', 'x'))
    await writer.write([INCR])
    expect(node.log).toEqual(['open 1', 'increment', 'open 2', '2: increment', 'increment'])
  })

  it.each([
    [0, false],
    [1, true],
  ])(
    "a follower closes a client session used for forwarding only if a write's result exceeds MAX_KEPT_BYTES (%i bytes over, closed: %s)",
    async (beyond, isClosed) => {
      node.result = new Uint8Array(MAX_KEPT_BYTES + beyond)
      await writer.write([GETSET])
      await Promise.resolve()
      expect(node.log.includes('close 1')).toBe(isClosed)
    },
  )

  it('a follower forwards a batch of commands in a client session if GETSET comes last, but without a session if other commands follow GETSET', async () => {
    expect(writer.endsAppend(GETSET)).toBe(true)
    expect(writer.endsAppend(set('k', 'v'))).toBe(false)
    await writer.write([INCR, GETSET])
    await writer.write([GETSET, INCR])
    expect(node.log).toEqual(['open 1', '1: increment set', 'set increment'])
  })
})
