// The HTTP side of payments.mjs, which every member serves. client.mjs retries a 503, and no 4xx.
import express from 'express'
import { isRaftError } from 'helios-raft'
import { proposeWithKey } from './payments.mjs'

export function paymentsApp(node) {
  return express().post('/payments', express.json(), async (request, response) => {
    const key = request.get('Idempotency-Key')
    const amount = request.body?.amount
    if (!key || !Number.isSafeInteger(amount)) {
      return response.status(400).json({ error: 'give an Idempotency-Key and an integer amount' })
    }
    try {
      response.json(await proposeWithKey(node, key, { amount }))
    } catch (error) {
      // With an unknown outcome, RAFT_INVALID_OPTION means that the payment ran, but its result can't be returned.
      const invalid = error.outcome === 'unknown' ? 410 : 400
      const status = { RAFT_INVALID_OPTION: invalid, RAFT_SESSION_EXPIRED: 410, KEY_REUSED: 422 }[error.code]
      if (status === undefined && !isRaftError(error)) throw error
      response.status(status ?? 503).json({ error: error.message })
    }
  })
}
