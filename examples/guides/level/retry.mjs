// Retries a write whose outcome is unknown. That is safe only because `placeOrder` records the id of the order in the
// same transaction, so only one attempt takes effect.
import { setTimeout as sleep } from 'node:timers/promises'
import { placeOrder } from './orders.mjs'

export async function placeOrderWithRetries(db, order) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await placeOrder(db, order)
    } catch (error) {
      if (attempt === 5 || !(error.retryable || error.outcome === 'unknown')) throw error
      await sleep(attempt * 200)
    }
  }
}
