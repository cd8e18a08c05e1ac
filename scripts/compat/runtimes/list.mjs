// What `npm run runtimes` tries, and on which versions. All of them are packages of npm, fetched when they are first needed.

// The package `node` would fetch this one by an install script.
const prefix = process.platform === 'darwin' && process.arch === 'arm64' ? 'node-bin' : 'node'
const platform = process.platform === 'win32' ? 'win' : process.platform

/** `binary`: where the program lies below node_modules. */
const NODE = {
  name: 'Node.js',
  package: `${prefix}-${platform}-${process.arch}`,
  binary: /^node-[^/]+\/bin\/node(\.exe)?$/,
}
const BUN = { name: 'Bun', package: 'bun', binary: /^@oven\/[^/]+\/bin\/bun(\.exe)?$/ }
const DENO = { name: 'Deno', package: 'deno', binary: /^@deno\/[^/]+\/deno(\.exe)?$/, args: ['run', '--allow-all'] }

export const nodeOf = (version) => ({ ...NODE, version })

/** The oldest that package.json allows of each line, the odd ones, and the newest. */
export const RUNTIMES = [
  ...['20.19.0', '21.7.3', '22.2.0', '22.23.3', '23.11.1', '24.21.0', '25.9.0', '26.10.0'].map(nodeOf),
  { ...BUN, version: '1.5.0' },
  { ...DENO, version: '2.9.6' },
]

/** Each life is a process of its own: the arguments of the program, with `DIRECTORY` for an empty one, and the signal that must end it. */
const lives = (store) => [
  { args: ['durable.mjs', store, 'DIRECTORY', '0', 'kill'], signal: 'SIGKILL' },
  { args: ['durable.mjs', store, 'DIRECTORY', '1'] },
]

export const FEATURES = [
  { name: 'nodes in memory', lives: [{ args: ['memory.mjs'] }] },
  { name: 'append-only files', lives: lives('wal') },
  { name: 'LevelDB', lives: lives('level') },
  { name: 'TCP with certificates', lives: [{ args: ['tcp.mjs', 'certificates'] }] },
  { name: 'TCP with a secret', lives: [{ args: ['tcp.mjs', 'secret'] }] },
  { name: '`openCluster`', lives: [{ args: ['cluster.mjs', 'DIRECTORY'] }] },
  { name: '`helios-raft/testing`', lives: [{ args: ['testing.mjs'] }] },
  { name: '`require`', lives: [{ args: ['require.cjs'] }] },
  { name: '`raft-example`', isExample: true },
]
