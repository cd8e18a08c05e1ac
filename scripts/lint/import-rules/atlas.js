// The import rules of examples/atlas-kv/src, from the bottom up.
import { NODE_ONLY } from './builtins.js'

/** A folder that may import these folders below it, and the library by its public names. */
function folder(name, folders, packages = []) {
  return { zone: name, values: folders, types: [], packages: ['helios-raft', ...packages], builtins: NODE_ONLY }
}

export const atlas = [
  folder('log', []),
  folder('lua', [], ['wasmoon-lua5.1']),
  folder('state-machine', ['lua']),
  folder('config', ['log'], ['yaml']),
  folder(
    'tracing',
    ['config'],
    [
      '@opentelemetry/api',
      '@opentelemetry/resources',
      '@opentelemetry/sdk-node',
      '@opentelemetry/exporter-trace-otlp-proto',
    ],
  ),
  folder('node', ['log', 'state-machine', 'config']),
  folder('access', ['log', 'config', 'node']),
  folder('net', ['log', 'config', 'node', 'access']),
  folder('admin', ['log', 'state-machine', 'config', 'node', 'access', 'net']),
  folder(
    'http',
    ['log', 'state-machine', 'config', 'tracing', 'node', 'access', 'net', 'admin'],
    ['hono', '@hono/node-server'],
  ),
  folder('resp', ['log', 'lua', 'state-machine', 'config', 'node', 'access', 'net', 'admin']),
  folder('metrics', ['access', 'net', 'state-machine', 'resp'], ['prom-client']),
  folder('server', [
    'log',
    'state-machine',
    'config',
    'tracing',
    'node',
    'access',
    'net',
    'admin',
    'http',
    'resp',
    'metrics',
  ]),
  folder('tools', ['log', 'state-machine', 'config', 'node', 'access', 'net', 'resp']),
  folder('*.ts', ['log', 'state-machine', 'config', 'tracing', 'node', 'access', 'net', 'server', 'tools']),
]
