// Rate limits in a process whose clock is wrong.
// @module-tag slow
import { rateLimitStore } from 'helios-raft/cluster'
import { expect, it } from 'vitest'
import { Application } from './application.js'

it("a rate limiter whose clock is fast by more than the window reads another process's count", async () => {
  const app = await Application.start()
  app.skewMs.b = 60_000
  await app.settled(rateLimitStore(app.of('a'), 'logins').take('ada', { limit: 1, windowMs: 30_000 }))
  expect(await app.settled(rateLimitStore(app.of('b'), 'logins').get('ada'))).toMatchObject({ totalHits: 1 })
})
