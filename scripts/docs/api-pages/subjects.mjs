// Hand-maintained text for the API reference: the purpose of each entry point, and links to related pages.
import { readFileSync } from 'node:fs'

const page = (text, path) => `[${text}](../../${path})`

/** The introduction of each entry point, by name. */
export const ABOUT = {
  'helios-raft': `Everything you need to embed a node, except what depends on Node.js, so it also runs in a browser. The main class has its own page: [\`RaftNode\`](raft-node.md).`,
  core: `The protocol by itself, without time, disk and network: for model checkers, simulators and drivers of your own. Programs that embed a node don't need it. ${page('How it works', 'explanation/architecture.md')}.`,
  level: `Keeps the log of a node in LevelDB, or in another database of the \`abstract-level\` family. ${page('Which storage to choose', 'how-to/embed.md#which-storage')}.`,
  wal: `Keeps the log of a node in append-only files, and its snapshots next to them. ${page('What it survives', 'explanation/failure-model.md#disks')}.`,
  files: `Keeps snapshots in files, for use with your own log store. [\`walStorage\`](wal.md#walstorage) and [\`levelStorage\`](level.md#levelstorage) include it.`,
  tcp: `Connects nodes over TCP, with TLS or a shared secret. ${page('Secure a cluster', 'how-to/secure-a-cluster.md')}.`,
  prometheus: `Metrics of a node for \`prom-client\`. ${page('All metrics', 'how-to/watch-a-cluster.md')}.`,
  cluster: `Locks, roles, jobs and maps for the processes of an application, without a state machine of your own. ${page('What each of them promises', 'reference/cluster.md')}.`,
  'abstract-level': `A replicated, sorted key-value database with the API of Level. ${page('Use it', 'how-to/keep-the-state-on-disk.md#use-a-replicated-level-database')}; ${page('its guarantees, errors and limits', 'reference/replicated-level.md')}.`,
  bullmq: `A backend for BullMQ 6 on the cluster, in place of Redis.`,
  'status-page': `A web page that shows the state of the cluster. ${page('How to serve it', 'how-to/watch-a-cluster.md#the-status-page')}.`,
  admin: `The routes through which the \`helios-raft\` program operates a running node. ${page('How to serve them', 'reference/command-line.md#serve-the-admin-handler')}.`,
  opentelemetry: `Traces of writes for OpenTelemetry. ${page('All spans', 'how-to/watch-a-cluster.md#traces')}.`,
  testing: `Tests what you build on the library: state machines, stores, transports, and whole clusters in virtual time. ${page('Which tool is for what', 'how-to/test-your-state-machine.md')}.`,
}

/** Related documentation pages, by export or method name. */
const MORE = {
  RaftNode: ['start one, step by step', 'how-to/embed.md'],
  RaftNodeOptions: ['all options, with their defaults and limits', 'reference/options.md'],
  RaftNodeEvents: ['when each event fires', 'reference/events-and-status.md#events'],
  RaftStatus: ['how to read a status', 'reference/events-and-status.md#status'],
  RaftErrorCode: ['each code, and what to do about it', 'reference/errors.md'],
  RaftError: ['each code, and what to do about it', 'reference/errors.md'],
  StateMachine: ['how to write one', 'reference/state-machine.md'],
  LogStore: ['how to write one', 'how-to/write-a-log-store.md'],
  Transport: ['how to write one', 'how-to/write-a-log-store.md#a-transport'],
  Session: ['clients that write exactly once', 'how-to/exactly-once-clients.md'],
  createStateMachine: ['what the state may hold', 'reference/state-machine.md#createstatemachine'],
  combine: ['several state machines in one node', 'reference/state-machine.md#combine-state-machines'],
  diagnose: ['what is wrong, and what to do', 'how-to/find-what-is-wrong.md'],
  recoverCluster: ['recover from a lost quorum', 'how-to/back-up-and-restore.md#recover-from-a-lost-quorum'],
  restoreBackup: ['back up and restore', 'how-to/back-up-and-restore.md'],
  ReplicatedMap: ['maps, call by call', 'how-to/share-settings.md'],
  openCluster: ['all options, and what the cluster promises', 'reference/cluster.md'],
  simulate: ['run the simulator', 'how-to/test-your-state-machine.md#simulate-failures'],
  openSession: ['clients that write exactly once', 'how-to/exactly-once-clients.md'],
  read: ['reads and leases', 'explanation/reads-and-leases.md'],
  backup: ['back up and restore', 'how-to/back-up-and-restore.md'],
  addMember: ['change the members', 'how-to/change-the-members.md'],
  reconfigure: ['change a running node', 'how-to/run-in-production.md#change-a-running-node'],
  status: ['how to read a status', 'reference/events-and-status.md#status'],
  on: ['when each event fires', 'reference/events-and-status.md#events'],
  onLeadership: ['a lock and a scheduler of your own', 'how-to/write-a-lock-or-scheduler.md'],
}

/** Returns a "More:" line for a name, or an empty string. */
export function moreAbout(name) {
  return Object.hasOwn(MORE, name) ? `More: ${page(...MORE[name])}.` : ''
}

const cluster = readFileSync(new URL('cluster.mjs', import.meta.url), 'utf8').trimEnd()

export const EXAMPLES = `## The examples

Put this import before an example, and it runs unchanged:

\`\`\`js
import { Counter, counter, newNode, node } from './cluster.mjs'
\`\`\`

\`node\` leads a cluster of three in one process, and \`counter\` is its state machine, a \`Counter\`, which adds up numbers. A comment shows what its line prints.

<details><summary>cluster.mjs</summary>

\`\`\`js
${cluster}
\`\`\`

</details>`
