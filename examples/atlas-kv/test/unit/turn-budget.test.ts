// The clients of a node share the time of the event loop that is theirs.
import { describe, expect, it } from 'vitest'
import { TurnBudget } from '../../src/node/turn-budget.js'

describe('TurnBudget', () => {
  it('TurnBudget serves clients round-robin, however much work one of them has', async () => {
    let clock = 0
    const turns = new TurnBudget({ now: () => clock })
    const order: string[] = []
    const work = async (name: string, count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        if (turns.isSpent) await turns.next()
        order.push(name)
        // A piece that takes all the time of a turn.
        clock += 10
      }
    }
    await Promise.all([work('greedy', 8), work('modest', 2), work('late', 2)])
    expect(order.slice(1, 7)).toEqual(['greedy', 'modest', 'late', 'greedy', 'modest', 'late'])
  })
})
