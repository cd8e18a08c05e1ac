// The arrows of src/testing, from the ground up: see src/testing/README.md.
import { NODE_ONLY } from './builtins.js'

const LIBRARY = [
  ...[
    'core',
    'interfaces',
    'errors.ts',
    'values.ts',
    'option-checks.ts',
    'codec',
    'stores',
    'transports',
    'node',
    'state-machines',
    'index.ts',
  ],
]

/** A room of the test tools: it may use the whole library, the test rooms that it names, and layers on top of the library if it names them. */
function testRoom(name, rooms, packages = [], layers = []) {
  const values = [...LIBRARY, ...layers, ...rooms.map((each) => `testing/${each}`)]
  return { zone: `testing/${name}`, values, types: [], packages, builtins: NODE_ONLY }
}

export const testing = [
  testRoom('base', [], ['fast-check']),
  testRoom('world', ['base']),
  testRoom('disk', ['base', 'world']),
  testRoom('trace', ['base', 'world']),
  testRoom('checkers', ['world', 'disk']),
  testRoom('cluster', ['base', 'world', 'disk', 'trace', 'checkers']),
  testRoom('liveness', ['base', 'world', 'disk', 'checkers', 'cluster']),
  testRoom('swarm', ['base', 'world', 'disk', 'checkers', 'cluster']),
  testRoom('layer', ['base', 'world', 'disk', 'trace', 'checkers', 'cluster', 'liveness', 'swarm'], [], ['cluster']),
  testRoom('deployments', ['base', 'world', 'disk', 'checkers', 'cluster', 'liveness', 'layer'], [], ['cluster']),
  testRoom('bugs', ['disk', 'cluster', 'swarm', 'layer'], [], ['cluster']),
  testRoom('plan', ['base', 'world', 'disk', 'checkers', 'cluster', 'swarm']),
  testRoom('sim', [
    'base',
    'world',
    'disk',
    'trace',
    'checkers',
    'cluster',
    'liveness',
    'swarm',
    'layer',
    'deployments',
    'bugs',
    'plan',
    'linearizability',
  ]),
  testRoom('hunt', ['base', 'checkers', 'bugs', 'sim']),
  testRoom('linearizability', ['base']),
  testRoom('states', []),
  testRoom('simulate', ['base', 'trace', 'checkers', 'cluster', 'liveness', 'linearizability', 'states']),
  testRoom('property', ['base', 'world', 'disk', 'cluster', 'simulate']),
  testRoom('flight', ['base', 'trace', 'bugs']),
  testRoom('model-checker', ['base', 'bugs']),
  testRoom('suites', ['base', 'states']),
  testRoom('crash', ['base']),
  testRoom('*.ts', [
    ...['base', 'cluster', 'simulate', 'property', 'flight', 'linearizability', 'model-checker', 'suites'],
  ]),
]
