// A Next.js cache handler that shares revalidation times between servers. You must supply the file cluster-options.mjs;
// see docs/how-to/next-js.md.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { openCluster } from 'helios-raft/cluster'
import { createDefaultCacheHandler } from 'next/dist/server/lib/cache-handlers/default.js'
import fileSystemCache from 'next/dist/server/lib/incremental-cache/file-system-cache.js'
import { tagsManifest } from 'next/dist/server/lib/incremental-cache/tags-manifest.external.js'
import { options } from './cluster-options.mjs'

async function open() {
  const cluster = await openCluster({ ...options, signals: false }) // Next.js handles them
  follow(cluster.map('next/tags'))
  return cluster
}

// Both Next.js caches read revalidation times from tagsManifest.
async function follow(tags) {
  for await (const change of tags.watch({ from: 0 })) {
    if (change.type === 'set') tagsManifest.set(change.key, change.value)
    if (change.type === 'reset') for (const [tag, times] of change.entries) tagsManifest.set(tag, times)
  }
}

// One cluster per process, and none for `next build` or `next dev`.
const isServer = process.env.NODE_ENV === 'production' && process.env.NEXT_PHASE !== 'phase-production-build'
const cluster = isServer ? await (globalThis.nextCluster ??= open()) : null

async function catchUp() {
  if (!cluster?.node.leader) return
  await cluster.sync({ timeoutMs: 500 }).catch(() => {})
  await nextTurn() // lets `follow` copy what just arrived
}

// Keep the later revalidation time, because an election can delay this server's write until another server has stored a
// newer one.
const timeOf = ({ stale = 0, expired = 0 } = {}) => Math.max(stale, expired <= Date.now() ? expired : 0)
const laterOf = (own) => (stored) => (timeOf(stored) > timeOf(own) ? stored : own)

// For `cacheHandler`: pages, route handlers, fetch and unstable_cache.
export default class SharedCache extends fileSystemCache.default {
  async get(...args) {
    await catchUp()
    return super.get(...args)
  }

  async revalidateTag(tags, durations) {
    await super.revalidateTag(tags, durations)
    await Promise.all([tags].flat().map((tag) => cluster?.map('next/tags').update(tag, laterOf(tagsManifest.get(tag)))))
  }
}

// For `cacheHandlers`: the results of 'use cache', kept in up to 50 MiB of memory.
Object.assign(SharedCache, createDefaultCacheHandler(50 * 1024 * 1024), { refreshTags: catchUp })
