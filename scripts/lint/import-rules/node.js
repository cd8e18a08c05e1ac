// The import rules of src/node, from the bottom up: see src/node/README.md.
import { BROWSER_SAFE } from './builtins.js'
import { GROUND, STATUS_FORMATTING } from './library.js'

/** A folder of the node: it runs in a browser, and may always throw a RaftError. */
function folder(name, { values = [], types = [], packages = [] }) {
  return { zone: `node/${name}`, values: [...GROUND, ...values], types, packages, builtins: BROWSER_SAFE }
}

export const node = [
  folder('platform', { types: ['interfaces'], packages: ['eventemitter3'] }),
  folder('application', { types: ['core', 'interfaces'] }),
  folder('rules', { values: ['core'] }),
  folder('failures', { values: ['core'] }),
  folder('options', {
    values: ['core', 'codec', 'base/option-checks.ts', 'node/platform', 'node/application'],
    types: ['interfaces'],
  }),
  folder('states-on-disk', {
    values: ['codec', 'base/option-checks.ts', 'node/application', 'node/rules', 'node/failures'],
    types: ['core', 'interfaces'],
  }),
  folder('replicated', {
    values: ['codec', 'node/states-on-disk', 'node/platform', 'node/application', 'node/rules'],
    types: ['core', 'interfaces'],
  }),
  folder('free-space', { types: ['interfaces', 'node/options'] }),
  folder('runtime', {
    values: ['core', 'node/rules'],
    types: ['interfaces', 'node/platform', 'node/options', 'node/replicated', 'node/free-space'],
  }),
  folder('log', {
    values: ['node/platform', 'node/rules', 'node/failures'],
    types: ['core', 'interfaces', 'node/options', 'node/runtime'],
  }),
  folder('digests', {
    values: ['core', 'codec', 'node/platform', 'node/application', 'node/failures'],
    types: ['interfaces', 'node/options', 'node/runtime'],
  }),
  folder('calls', {
    values: ['core', 'codec', 'node/platform', 'node/application', 'node/rules', 'node/runtime', 'node/digests'],
    types: ['interfaces', 'node/options'],
  }),
  folder('proposals', {
    values: ['core', 'codec', 'node/application', 'node/rules', 'node/runtime', 'node/calls', 'node/replicated'],
    types: ['interfaces', 'node/options', 'node/log', 'node/peers'],
  }),
  folder('identity', {
    values: ['core', 'codec', 'node/platform', 'node/options'],
    types: ['interfaces', 'node/runtime'],
  }),
  folder('bootstrap', {
    values: ['core', 'node/platform', 'node/options', 'node/identity'],
    types: ['interfaces', 'node/runtime', 'node/log'],
  }),
  folder('peers', {
    values: ['core', 'codec', 'node/platform', 'node/failures', 'node/options', 'node/identity', 'node/bootstrap'],
    types: ['interfaces', 'node/runtime', 'node/log'],
  }),
  folder('channels', {
    values: ['codec', 'node/platform', 'node/options'],
    types: ['core', 'interfaces', 'node/runtime', 'node/peers'],
  }),
  folder('sessions', {
    values: [
      'base/option-checks.ts',
      'node/platform',
      'node/rules',
      'node/failures',
      'node/options',
      'node/replicated',
      'node/calls',
    ],
    types: ['core', 'interfaces', 'node/runtime', 'node/proposals'],
  }),
  folder('snapshots', {
    values: [
      'core',
      'codec',
      'node/platform',
      'node/application',
      'node/rules',
      'node/failures',
      'node/options',
      'node/log',
      'node/calls',
      'node/peers',
      'node/states-on-disk',
      'node/free-space/disk-thresholds.ts',
    ],
    types: ['interfaces', 'node/runtime', 'node/free-space'],
  }),
  folder('disk-reserve', {
    values: ['core', 'codec', 'node/application', 'node/free-space'],
    types: ['interfaces', 'node/runtime', 'node/log', 'node/calls', 'node/proposals', 'node/snapshots'],
  }),
  folder('recovery', {
    values: [
      'node/digests/stored-answer.ts',
      'core',
      'codec',
      'base/option-checks.ts',
      'node/platform',
      'node/rules',
      'node/failures',
      'node/options',
      'node/states-on-disk',
      'node/replicated',
      'node/identity',
      'node/snapshots',
    ],
    types: ['interfaces', 'node/runtime'],
  }),
  folder('reporting', {
    values: [
      'core',
      'node/platform',
      'node/failures',
      'node/options',
      'node/identity',
      'node/bootstrap',
      'node/peers',
      'node/free-space',
    ],
    types: ['interfaces', 'node/runtime', 'node/log', 'node/digests', 'node/snapshots', 'node/replicated'],
  }),
  folder('versions', {
    values: ['core', 'node/options', 'node/channels'],
    types: ['node/runtime', 'node/identity', 'node/bootstrap', 'node/reporting'],
  }),
  folder('driver', {
    values: [
      'core',
      'base/option-checks.ts',
      'node/platform',
      'node/rules',
      'node/options',
      'node/runtime',
      'node/log',
      'node/calls',
      'node/proposals',
      'node/peers',
      'node/sessions',
      'node/snapshots',
      'node/channels',
      'node/failures',
      'node/identity',
      'node/reporting',
      'node/free-space',
      'node/disk-reserve',
      'node/versions',
      'node/digests',
      'node/application',
    ],
    types: ['interfaces', 'node/recovery'],
  }),
  folder('diagnosis', {
    values: [...STATUS_FORMATTING, 'node/failures/advice.ts', 'node/free-space/space-status.ts'],
    types: ['core', 'node/reporting'],
  }),
  folder('api', {
    types: ['core', 'interfaces', 'node/options', 'node/sessions', 'node/reporting'],
  }),
  folder('*.ts', { values: ['core', 'base/option-checks.ts', 'node'], types: ['interfaces'] }),
]
