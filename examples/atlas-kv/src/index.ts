// The public API of the `atlas-kv` package: Atlas embedded in a program, without a server.
export { type AtlasStats, RaftAtlas } from './server/raft-atlas.js'
export type { AtlasConfig, RaftConfig } from './server/embedded-options.js'
