// How each system is started, and which tools it needs.
import { spawnSync } from 'node:child_process'
import { THIS_CHECKOUT } from '../cluster/checkouts.js'
import { startAtlas } from './atlas.js'
import { startBareNode, startBareServer } from './bare.js'
import { type BuildName, buildsIn, SYSTEMS, type SystemName, systemOf } from './comparisons.js'
import { startDragonboat } from './dragonboat.js'
import { startEtcd } from './etcd.js'
import { startHashicorp } from './hashicorp.js'
import { startHelios } from './helios.js'
import { startRedis } from './redis.js'
import { SLOW_SYNC_FLAG, slowSyncEnvironment } from './slow-sync.js'
import type { SystemOptions, System } from './system.js'

type Tool = 'cc' | 'go' | 'redis-server' | 'redis-benchmark'

const WHERE_TO_GET = {
  cc: 'the Debian package gcc; the simulated slow syncs also need Linux',
  go: 'https://go.dev/dl',
  'redis-server': 'the Debian package redis-server',
  'redis-benchmark': 'the Debian package redis-tools',
}

/** The flag that the tuning guide recommends for large commands. */
const OLD_SPACE_FLAG = '--initial-old-space-size=128'
/** The heap of an application, which makes each full collection slower. */
const LIVE_MEBIBYTES = 250

interface Entry {
  readonly tools: readonly Tool[]
  readonly start: (place: SystemOptions & { readonly checkout: string }) => Promise<System>
}

const slowHelios = (store: 'wal' | 'level'): Entry => ({
  tools: ['cc'],
  start: (place) => startHelios({ ...place, store, codec: 'msgpackCodec', env: slowSyncEnvironment() }),
})

const ENTRIES: { readonly [N in SystemName]: Entry } = {
  'helios-memory': { tools: [], start: (place) => startHelios({ ...place, store: 'memory' }) },
  'helios-level': { tools: [], start: (place) => startHelios({ ...place, store: 'level' }) },
  'helios-wal': { tools: [], start: (place) => startHelios({ ...place, store: 'wal' }) },
  'helios-wal-msgpack': { tools: [], start: (place) => startHelios({ ...place, store: 'wal', codec: 'msgpackCodec' }) },
  'helios-wal-old-space': {
    tools: [],
    start: (place) => startHelios({ ...place, store: 'wal', codec: 'msgpackCodec', nodeFlags: [OLD_SPACE_FLAG] }),
  },
  'helios-wal-heap': {
    tools: [],
    start: (place) => startHelios({ ...place, store: 'wal', codec: 'msgpackCodec', liveMebibytes: LIVE_MEBIBYTES }),
  },
  'helios-level-msgpack': {
    tools: [],
    start: (place) => startHelios({ ...place, store: 'level', codec: 'msgpackCodec' }),
  },
  'helios-level-slow-sync': slowHelios('level'),
  'helios-wal-slow-sync': slowHelios('wal'),
  'hashicorp-wal-slow-sync': { tools: ['go'], start: (place) => startHashicorp('wal', place, [SLOW_SYNC_FLAG]) },
  'dragonboat-slow-sync': { tools: ['go'], start: (place) => startDragonboat(place, [SLOW_SYNC_FLAG]) },
  'bare-node': { tools: [], start: startBareNode },
  'bare-server': { tools: ['redis-benchmark'], start: startBareServer },
  'hashicorp-memory': { tools: ['go'], start: (place) => startHashicorp('memory', place) },
  'hashicorp-boltdb': { tools: ['go'], start: (place) => startHashicorp('boltdb', place) },
  'hashicorp-wal': { tools: ['go'], start: (place) => startHashicorp('wal', place) },
  dragonboat: { tools: ['go'], start: startDragonboat },
  etcd: { tools: ['go'], start: startEtcd },
  atlas: { tools: ['redis-benchmark'], start: startAtlas },
  redis: { tools: ['redis-server', 'redis-benchmark'], start: startRedis },
}

/** @param checkouts - the other checkouts of the run, one of which `name` may refer to */
export function startSystem(name: BuildName, place: SystemOptions, checkouts: readonly string[]): Promise<System> {
  const system = systemOf(name)
  const checkout = buildsIn(system, checkouts).find((build) => build.name === name)?.checkout ?? THIS_CHECKOUT
  return ENTRIES[system].start({ ...place, checkout })
}

export function needsGo(name: BuildName): boolean {
  return ENTRIES[systemOf(name)].tools.includes('go')
}

/** Returns the tools that these systems need and that aren't installed. */
export function missingTools(names: readonly BuildName[]): readonly Tool[] {
  const needed = new Set(names.flatMap((name) => ENTRIES[systemOf(name)].tools))
  return [...needed].filter((tool) => !isUsable(tool))
}

function isUsable(tool: Tool): boolean {
  // The compiler builds a library for Linux's LD_PRELOAD.
  if (tool === 'cc' && process.platform !== 'linux') return false
  return spawnSync(tool, [tool === 'go' ? 'version' : '--version']).error === undefined
}

export function systemsWithout(missing: readonly Tool[]): readonly SystemName[] {
  return SYSTEMS.filter((name) => ENTRIES[name].tools.some((tool) => missing.includes(tool)))
}

export function skippedLine(tool: Tool): string {
  return `skipped: ${systemsWithout([tool]).join(', ')}: there is no ${tool} on the PATH (${WHERE_TO_GET[tool]})`
}
