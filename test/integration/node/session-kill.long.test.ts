// Increments a counter through sessions while the leader is killed every two seconds, with real processes, disks and
// sockets. The counter must equal the number of acknowledged increments (H114). `session-kill/main.mjs` runs this for
// any duration.
import { expect, test } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { run } from './session-kill/cluster.mjs'

test('each increment is applied exactly once when clients retry after timeouts and leaders are killed', async () => {
  const directory = tempDirectory('helios-sessions-')
  const { acknowledged, attempts, values } = await run({ directory, seconds: 12, leastKills: 3 })
  expect(attempts).toBeGreaterThan(acknowledged)
  expect(values).toEqual([acknowledged, acknowledged, acknowledged])
})
