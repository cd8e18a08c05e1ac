// Runs each tick of a croner 11 job on only one server. Each run is identified by a key, the time at which it was due:
// with `Date.now()` as the key, a late server would compute another key and run the job again. With your own timer, use
// `Math.floor(Date.now() / everyMs)`. croner's option `protect` prevents overlapping runs only within a process. To
// prevent them across servers, take a lock with `tryAcquire()`.
import { Cron } from 'croner'
import { cluster } from './cluster.mjs'

new Cron('* * * * * *', { catch: (error) => console.error(`not billed: ${error}`) }, async (job) => {
  const [due] = job.previousRuns(1, new Date(job.currentRun().getTime() + 1)) // + 1 ms: it may fire exactly on time
  await cluster.once(`billing ${due.toISOString()}`, { forMs: 3_600_000 }, async ({ signal }) => {
    signal.throwIfAborted() // check right before each write
    console.log('bill', due.toISOString())
  })
})
