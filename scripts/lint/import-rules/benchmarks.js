// The import rules of benchmarks/src, from the bottom up. Four commands are on top: the files right in it (`npm run bench`),
// `store`, `peers` and `write-cost`. None of them imports another one.
import { NODE_ONLY } from './builtins.js'

const WEB_PACKAGES = [
  'express',
  'express-rate-limit',
  'express-session',
  'keyv-6',
  'socket.io',
  'socket.io-adapter',
  'socket.io-client',
]

/** A folder that may import these folders below it; only some need the library itself. */
function folder(name, folders, packages = []) {
  return { zone: name, values: folders, types: [], packages, builtins: NODE_ONLY }
}

export const benchmarks = [
  folder('base', []),
  folder('report', []),
  folder('measure', ['base', 'report']),
  folder('cluster', ['base', 'measure'], ['helios-raft', 'level', 'fast-check']),
  folder('applications', ['base', 'measure', 'cluster'], ['helios-raft', 'bullmq', ...WEB_PACKAGES]),
  folder(
    'scenarios',
    ['base', 'report', 'measure', 'cluster', 'applications'],
    ['helios-raft', '@opentelemetry/sdk-trace', 'prom-client'],
  ),
  folder('store', ['base', 'report', 'measure', 'cluster'], ['helios-raft']),
  folder('peers', ['base', 'report', 'measure', 'cluster']),
  folder('write-cost', ['base', 'report', 'cluster'], ['helios-raft']),
  folder('*.ts', ['base', 'report', 'measure', 'cluster', 'scenarios']),
]
