// Lists the entries of a stopped node's log: `node check-log.mjs DIRECTORY`. `read` rejects with RAFT_CORRUPTION if an
// entry is damaged. Decode `command` entries with your codec; unwrap `session` entries with `decodeSessionEntry` first.
import { logKindIn } from 'helios-raft/files'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'

const directory = process.argv[2]
const kind = await logKindIn(directory)
if (kind === null) throw new Error(`no log in ${directory}`) // open() would create one
const { logStore } = (kind === 'wal' ? walStorage : levelStorage)({ directory })
const { firstIndex, lastIndex } = await logStore.open()
for (let next = firstIndex; next <= lastIndex; ) {
  const entries = await logStore.read(next, lastIndex, 1024 * 1024)
  for (const { index, type, data } of entries) console.log(index, type, data.byteLength)
  next += entries.length
}
await logStore.close()
