// A node's clients share a time budget in each event loop turn.
import { describe, expect, it } from 'vitest'
import { TurnBudget } from '../../src/node/turn-budget.js'

describe('TurnBudget', () => {
  it('the time budget per event loop turn (TurnBudget) is given to clients round-robin, even if one client has much more work', async () => {
    let clock = 0
    const turns = new TurnBudget({ now: () => clock })
    const order: string[] = []
    const work = async (name: string, count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        if (turns.isSpent) await turns.next()
        order.push(name)
        // Each step uses up a whole turn's budget.
        clock += 10
      }
    }
    await Promise.all([work('greedy', 8), work('modest', 2), work('late', 2)])
    expect(order.slice(1, 7)).toEqual(['greedy', 'modest', 'late', 'greedy', 'modest', 'late'])
  })
})
