// The import rules of test/tools/src, from the bottom up: see test/tools/README.md. Every folder may use the compiled library.
import { NODE_ONLY } from './builtins.js'

function folder(name, folders = []) {
  return { zone: name, values: folders, types: [], packages: [], builtins: NODE_ONLY, compiled: true }
}

export const tools = [
  folder('base'),
  folder('media', ['base']),
  folder('sockets'),
  folder('bugs', ['media']),
  folder('scenarios'),
  folder('swarm', ['bugs']),
  folder('cluster-profile', ['bugs', 'swarm']),
  folder('disk-profile', ['swarm']),
  folder('data-profile', ['cluster-profile']),
  folder('conflict-profile', ['cluster-profile', 'media']),
  folder('deployments', ['cluster-profile']),
  folder('regions-profile', ['cluster-profile']),
  folder('rollout-profile', ['cluster-profile']),
  folder('level-profile', ['bugs', 'scenarios', 'swarm', 'cluster-profile']),
  folder('transaction-profile', ['scenarios', 'swarm', 'cluster-profile']),
  folder('plan', ['swarm']),
  folder('sim', [
    'base',
    'bugs',
    'media',
    'sockets',
    'scenarios',
    'swarm',
    'cluster-profile',
    'conflict-profile',
    'data-profile',
    'disk-profile',
    'deployments',
    'level-profile',
    'regions-profile',
    'rollout-profile',
    'transaction-profile',
    'plan',
  ]),
  folder('soak', ['base', 'bugs', 'swarm', 'sim']),
  folder('bug-search', ['base', 'bugs', 'sim']),
  folder('crash', ['base']),
  folder('endurance', ['base']),
  folder('models', ['base']),
  folder('linearizability', ['base']),
  folder('replay', ['base', 'bugs']),
]
