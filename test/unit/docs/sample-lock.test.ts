// Tests the lock state machine in examples/guides/lock.
import type { StateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { importExample } from '../../integration/docs/guide-examples.js'

type Command =
  | { readonly type: 'acquire'; readonly lock: string; readonly owner: string; readonly ttlMs: number }
  | { readonly type: 'renew'; readonly lock: string; readonly token: number; readonly ttlMs: number }
  | { readonly type: 'release'; readonly lock: string; readonly token: number }
interface Answer {
  readonly type: string
}
interface Locks extends StateMachine<Command, Answer> {
  readonly state: { readonly held: ReadonlyMap<string, unknown> }
  readonly apply: (...args: Parameters<StateMachine<Command, Answer>['apply']>) => Answer
}

const sample = await importExample('lock/locks.mjs')
const { createLocks, MAX_LOCKS } = sample as { readonly createLocks: () => Locks; readonly MAX_LOCKS: number }

const START = 1_000

const acquire = (owner: string, lock = 'report'): Command => ({ type: 'acquire', lock, owner, ttlMs: 100 })
const renew = (token: number): Command => ({ type: 'renew', lock: 'report', token, ttlMs: 100 })
const release = (token: number): Command => ({ type: 'release', lock: 'report', token })

/** Returns the state machine and a function that applies a command at the next index and the given log time. */
function locks(): { readonly machine: Locks; readonly at: (timestamp: number, command: Command) => Answer } {
  const machine = createLocks()
  let index = 0
  return { machine, at: (timestamp, command) => machine.apply(command, { index: (index += 1), term: 1, timestamp }) }
}

describe('Locks', () => {
  it('the lock code sample in the docs grants a free lock to one owner until it expires, and uses the log index as the fencing token', () => {
    const { at } = locks()
    expect(at(START, acquire('ann'))).toEqual({ type: 'held', token: 1, untilMs: START + 100 })
    const taken = { type: 'taken', owner: 'ann', untilMs: START + 100 }
    expect(at(START + 99, acquire('bob'))).toEqual(taken)
    expect(at(START + 99, acquire('ann'))).toEqual(taken)
    expect(at(START + 100, acquire('bob'))).toEqual({ type: 'held', token: 4, untilMs: START + 200 })
  })

  it('the lock code sample in the docs keeps the same fencing token when a lock is renewed, and refuses to renew an expired lock', () => {
    const { at } = locks()
    at(START, acquire('ann'))
    expect(at(START + 99, renew(1))).toEqual({ type: 'held', token: 1, untilMs: START + 199 })
    expect(at(START + 150, acquire('bob'))).toMatchObject({ type: 'taken' })
    expect(at(START + 199, renew(1))).toEqual({ type: 'lost' })
    expect(at(START + 199, acquire('bob'))).toMatchObject({ type: 'held', token: 5 })
    expect(at(START + 199, renew(1))).toEqual({ type: 'lost' })
  })

  it('the lock code sample in the docs lets only the current holder release a lock', () => {
    const { at } = locks()
    at(START, acquire('ann'))
    at(START + 100, acquire('bob'))
    expect(at(START + 101, release(1))).toEqual({ type: 'lost' })
    expect(at(START + 101, acquire('ann'))).toMatchObject({ type: 'taken', owner: 'bob' })
    expect(at(START + 101, release(2))).toEqual({ type: 'free' })
    expect(at(START + 101, acquire('ann'))).toMatchObject({ type: 'held', token: 6 })
  })

  it('the lock code sample in the docs stores at most MAX_LOCKS locks, and evicts expired locks to free up space', () => {
    const { at, machine } = locks()
    const answers = Array.from({ length: MAX_LOCKS }, (_, n) =>
      at(START + (n === 0 ? 0 : 1), acquire('ann', String(n))),
    )
    expect(answers.every(({ type }) => type === 'held')).toBe(true)
    expect(at(START + 99, acquire('bob'))).toEqual({ type: 'full' })
    expect(at(START + 100, acquire('bob'))).toMatchObject({ type: 'held' })
    expect(machine.state.held.size).toBe(MAX_LOCKS)
    at(START + 1_000, release(1))
    expect(machine.state.held.size).toBe(0)
  })
})
