// A process that competes for the lock: `holder-main.js ID DIRECTORY MEMBERS`. The protected resource lives in the
// parent, which replies to each write.
import { once } from 'node:events'
import { readSync } from 'node:fs'
import { consoleLogger, presets } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import type { Write } from './storage.js'

const [id = '', directory = '', members = ''] = process.argv.slice(2)
// Exit with the parent, so that this process isn't orphaned.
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
  // Freeze the whole process, as in a long GC pause, until the parent writes to stdin. Meanwhile no timer fires, and
  // the process can't see its signal abort.
  readSync(0, new Uint8Array(1))
  await write(`by ${id}, who woke up late`)
})
