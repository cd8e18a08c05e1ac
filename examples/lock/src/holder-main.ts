// One process that wants the lock: `holder-main.js ID DIRECTORY MEMBERS`. The protected resource is in the parent, which answers each
// write.
import { once } from 'node:events'
import { readSync } from 'node:fs'
import { consoleLogger, presets } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import type { Write } from './storage.js'

const [id = '', directory = '', members = ''] = process.argv.slice(2)
// Without its parent nobody could end this process.
process.on('disconnect', () => process.exit())

const cluster = await openCluster({
  id,
  members: JSON.parse(members) as Record<string, string>,
  directory,
  signals: true,
  // How soon another process takes over: short, to keep the example quick.
  aliveMs: 1_000,
  node: { ...presets.lan, logger: consoleLogger('error') },
})
await cluster.lock('report').run(async ({ token }) => {
  const write = async (value: string): Promise<void> => {
    process.send?.({ token, value } satisfies Write)
    await once(process, 'message')
  }
  await write(`by ${id}`)
  // The whole process freezes, as in a long garbage collection, until the parent writes something. So it doesn't see its signal abort, and
  // no timer wakes it.
  readSync(0, new Uint8Array(1))
  await write(`by ${id}, who woke up late`)
})
