// The arrows of src/node, from the ground up: see src/node/README.md.
import { BROWSER_SAFE } from './builtins.js'
import { GROUND } from './library.js'

/** A room of the node: it runs in a browser, and may always throw a RaftError. */
function room(name, { values = [], types = [], packages = [] }) {
  return { zone: `node/${name}`, values: [...GROUND, ...values], types, packages, builtins: BROWSER_SAFE }
}

export const node = [
  room('platform', { types: ['interfaces'], packages: ['eventemitter3'] }),
  room('rules', { values: ['core'] }),
  room('options', { values: ['core', 'codec', 'option-checks.ts', 'node/platform'], types: ['interfaces'] }),
  room('replicated', { values: ['codec', 'node/platform', 'node/rules'], types: ['core', 'interfaces'] }),
  room('runtime', { types: ['core', 'interfaces', 'node/rules', 'node/options', 'node/replicated'] }),
  room('log', {
    values: ['node/platform', 'node/rules'],
    types: ['core', 'interfaces', 'node/options', 'node/runtime'],
  }),
  room('agreement', { values: ['node/rules'], types: ['core', 'node/options', 'node/runtime'] }),
  room('calls', {
    values: ['core', 'node/platform', 'node/rules', 'node/agreement'],
    types: ['interfaces', 'node/options', 'node/runtime'],
  }),
  room('proposals', {
    values: ['core', 'codec', 'node/platform', 'node/rules', 'node/runtime', 'node/calls'],
    types: ['interfaces', 'node/options', 'node/log', 'node/peers'],
  }),
  room('peers', {
    values: ['core', 'codec', 'node/platform', 'node/rules', 'node/options'],
    types: ['interfaces', 'node/runtime', 'node/log'],
  }),
  room('channels', {
    values: ['codec', 'node/platform', 'node/options'],
    types: ['core', 'interfaces', 'node/runtime', 'node/peers'],
  }),
  room('sessions', {
    values: [
      ...['option-checks.ts', 'node/platform', 'node/rules', 'node/options'],
      ...['node/replicated', 'node/calls'],
    ],
    types: ['core', 'interfaces', 'node/runtime', 'node/proposals'],
  }),
  room('snapshots', {
    values: ['core', 'codec', 'node/platform', 'node/rules', 'node/options', 'node/log', 'node/calls', 'node/peers'],
    types: ['interfaces', 'node/runtime'],
  }),
  room('recovery', {
    values: [
      ...['core', 'codec', 'option-checks.ts', 'node/platform', 'node/rules', 'node/options'],
      ...['node/replicated', 'node/peers', 'node/snapshots'],
    ],
    types: ['interfaces'],
  }),
  room('driver', {
    values: [
      ...['core', 'option-checks.ts', 'node/platform', 'node/rules', 'node/options', 'node/runtime', 'node/log'],
      ...['node/calls', 'node/proposals', 'node/peers', 'node/sessions', 'node/snapshots', 'node/channels'],
    ],
    types: ['interfaces', 'node/recovery', 'node/agreement'],
  }),
  room('diagnosis', { values: ['node/rules', 'node/driver/rollback-text.ts'], types: ['core', 'node/driver'] }),
  room('api', {
    types: ['core', 'interfaces', 'node/options', 'node/sessions', 'node/driver'],
  }),
  room('*.ts', { values: ['core', 'option-checks.ts', 'node'], types: ['interfaces'] }),
]
