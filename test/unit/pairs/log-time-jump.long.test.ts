// Running work while log time follows a leader's fast clock, which takes five minutes of virtual time.
import { expect, it } from 'vitest'
import { Application, HOUR_MS, untilAborted } from './application.js'

// Feature pair: locks, skewed clock; roles, skewed clock; queues, skewed clock
it('a lock, a role, a once job and a queue job keep running when log time jumps past their time limits', async () => {
  const app = await Application.start()
  const cluster = app.of('b')
  const signals = [(await app.settled(cluster.lock('door').tryAcquire()))!.signal]
  const task = (held: { readonly signal: AbortSignal }): Promise<void> => {
    signals.push(held.signal)
    return untilAborted(held)
  }
  await app.runEverywhere((each) => [each.lead('mailer', task), each.queue('mails').work(task)])
  cluster.once('report', { forMs: HOUR_MS / 2 }, task).catch(() => {})
  await app.settled(cluster.queue('mails').add(null, { timeoutMs: HOUR_MS / 2 }))
  await app.settled(cluster.map('probe').set('key', true, { ttlMs: HOUR_MS / 2 }))

  app.skewMs.a = HOUR_MS
  await app.run(310_000)

  expect(cluster.map('probe').get('key'), 'log time has jumped').toBeUndefined()
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false, false])
})
