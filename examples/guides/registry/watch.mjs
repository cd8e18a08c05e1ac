// The server's side of a watch: a stream of JSON lines, in which an empty line is a heartbeat.
import { eventsAfter } from './registry.mjs'

const HEARTBEAT_MS = 1_000
/** Needs no round trip, but rejects on a node that is cut off, so that its watchers move to another. */
const RECENT = { consistency: 'local', maxStalenessMs: 3_000 }

/** Yields the events after `cursor`. It reads only when the next chunk is pulled, so nothing queues for a slow watcher. */
export async function* watch(node, registry, cursor) {
  // A linearizable read waits until this node has every change that the watcher may have seen on another.
  await node.read(() => null)
  const { bootstrapId } = node.status()
  const [, cursorId, cursorRevision] = /^(.+):(\d+)$/.exec(cursor) ?? []
  // A restored or recovered cluster reuses the revisions of the writes that it lost.
  let revision = cursorId === bootstrapId ? Number(cursorRevision) : -Infinity
  for (;;) {
    const { value: events } = await node.read(() => eventsAfter(registry.state, revision), RECENT)
    revision = events.at(-1)?.revision ?? revision
    const lines = events.map((event) => JSON.stringify({ ...event, cursor: `${bootstrapId}:${event.revision}` }))
    yield `${lines.join('\n')}\n`
    await untilOrHeartbeat(node, () => registry.state.revision !== revision)
  }
}

function untilOrHeartbeat(node, hasChanged) {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer)
      node.off('applied', check)
      resolve()
    }
    const check = () => hasChanged() && wake()
    const timer = setTimeout(wake, HEARTBEAT_MS)
    node.on('applied', check)
    check() // the state may have changed while the last chunk was sent
  })
}
