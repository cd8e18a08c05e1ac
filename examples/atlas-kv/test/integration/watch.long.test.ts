// A client watches a cluster's changes while the node it is connected to is repeatedly killed. Each change arrives
// once, in order.
import { afterEach, expect, it } from 'vitest'
import { EventReader } from '../unit/event-reader.js'
import { AtlasCluster, cleanUp } from './atlas-process.js'

afterEach(cleanUp)

// Atlas KV promise: resumed watch
it('GET /watch resumes on another node from Last-Event-ID, with no gap or duplicate', {
  timeout: 180_000,
}, async () => {
  const cluster = await AtlasCluster.start()
  const [writer, ...watched] = cluster.nodes
  const client = await cluster.connect(writer?.resp ?? 0)
  let written = 0
  let isWriting = true
  const writing = (async () => {
    // Write through the one node that is never killed, so that no outcome is unknown and the acknowledged writes are
    // exactly the expected events.
    while (isWriting) {
      const answer = await client.call('SET', 'k', String(written + 1))
      if (answer instanceof Error) throw answer
      written += 1
    }
  })()
  const seen: number[] = []
  let lastId = '0'
  const follow = async (http: number, until: () => boolean): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${http}/watch?prefix=k`, { headers: { 'Last-Event-ID': lastId } })
    expect(response.status).toBe(200)
    const events = new EventReader(response.body as never)
    try {
      while (!until()) {
        const event = await events.next()
        if (event === null) break
        for (const { value } of event.data.changes) seen.push(Number(value))
      }
    } catch {
      // The node was killed mid-stream.
    }
    lastId = events.lastId
    await events.end().catch(() => {})
  }
  for (const { id, http } of [...watched, ...watched]) {
    const enough = seen.length + 50
    const following = follow(http, () => false)
    while (seen.length < enough) await new Promise((resolve) => setImmediate(resolve))
    await cluster.kill(id)
    await following
    cluster.startNode(id)
    await cluster.ready()
  }
  isWriting = false
  await writing
  client.close()
  await follow(writer?.http ?? 0, () => seen.length >= written)
  expect(seen).toEqual(Array.from({ length: written }, (_, i) => i + 1))
})
