// Calls from clients that arrive in quick succession start in the same event loop turn. A single client never waits.
import { beforeEach, describe, expect, it } from 'vitest'
import { GATHER_MS, SharedTurns } from '../../src/node/shared-turns.js'

let now: number
let looks: (() => void)[]
/** Names of the calls that started, with one item per turn. */
let begun: string[]
/** Functions that complete the in-flight calls. */
let ends: Map<string, (error?: Error) => void>
/** The results of all calls, in order. */
let answers: Promise<string>[]
let turns: SharedTurns

beforeEach(() => {
  now = 0
  looks = []
  begun = []
  ends = new Map()
  answers = []
  turns = new SharedTurns({ now: () => now, nextTurn: (look) => looks.push(look) })
})

/** Runs one event loop turn in which these clients make a call. */
async function turn(...clients: string[]): Promise<void> {
  begun.push('')
  for (const name of clients) {
    const call = () =>
      new Promise<string>((resolve, reject) => {
        begun.push((begun.pop() ?? '') + name)
        ends.set(name, (error) => (error === undefined ? resolve(name) : reject(error)))
      })
    answers.push(turns.run(call))
  }
  for (const look of looks.splice(0)) look()
  await Promise.resolve()
}

/** Makes two concurrent calls, so that later calls are batched. */
async function enableBatching(): Promise<void> {
  await turn('x', 'y')
  await turn()
  begun = []
  answers = []
}

describe('SharedTurns', () => {
  it('the call scheduler (SharedTurns) starts calls immediately, without waiting to batch them, when there is only one client', async () => {
    await turn('a')
    ends.get('a')?.()
    expect(await answers[0]).toBe('a')
    await turn('b')
    expect(begun).toEqual(['a', 'b'])
  })

  it('the call scheduler (SharedTurns) holds calls from several clients until no new call arrives for an event loop turn, and starts them together', async () => {
    await enableBatching()
    await turn('a')
    await turn('b', 'c')
    expect(begun).toEqual(['', ''])
    await turn()
    expect(begun).toEqual(['', '', 'abc'])
  })

  it('the call scheduler (SharedTurns) holds a call back for batching no longer than the maximum delay, GATHER_MS', async () => {
    await enableBatching()
    await turn('a')
    now += GATHER_MS
    await turn('b')
    expect(begun).toEqual(['', 'ab'])
  })

  it('calls that the call scheduler (SharedTurns) starts in the same batch succeed or fail independently', async () => {
    await enableBatching()
    await turn('a', 'b')
    await turn()
    const reason = new Error('no quorum')
    ends.get('a')?.(reason)
    ends.get('b')?.()
    expect(await Promise.allSettled(answers)).toEqual([
      { status: 'rejected', reason },
      { status: 'fulfilled', value: 'b' },
    ])
  })
})
