// The import rules of the library apart from the node: core, interfaces, codec, stores, transports and the public root.
import { BROWSER_SAFE, NODE_ONLY } from './builtins.js'

/** What every folder but the core may use. */
export const GROUND = [
  'interfaces/volume-space.ts',
  'errors.ts',
  'values.ts',
  'timers.ts',
  'process-wide.ts',
  'buffers.ts',
  'store-traits.ts',
]

/**
 * Files that read and format a status. They must not import the core, so that the metrics and the status page don't
 * load it.
 */
export const STATUS_FORMATTING = [
  'node/options/member-tags.ts',
  ...['application-status', 'budget-usage', 'deprecated', 'failure-tolerance'].map(
    (name) => `node/reporting/${name}.ts`,
  ),
  ...['divergence', 'large-message', 'number', 'progress', 'rollback'].map((name) => `node/reporting/${name}-text.ts`),
]

export const library = [
  { zone: 'core', values: [], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'interfaces', values: [], types: ['core'], packages: [], builtins: BROWSER_SAFE },
  { zone: 'values.ts', values: [], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'buffers.ts', values: [], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'store-traits.ts', values: ['process-wide.ts'], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'heap.ts', values: [], types: [], packages: [], builtins: NODE_ONLY },
  { zone: 'timers.ts', values: [], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'process-wide.ts', values: [], types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'errors.ts', values: ['values.ts'], types: ['core'], packages: [], builtins: BROWSER_SAFE },
  { zone: 'option-checks.ts', values: GROUND, types: [], packages: [], builtins: BROWSER_SAFE },
  { zone: 'renamed-options.ts', values: ['option-checks.ts'], types: [], packages: [], builtins: BROWSER_SAFE },
  {
    zone: 'codec',
    // The one payload that the core understands has its format there.
    values: [...GROUND, 'core/configuration.ts', 'core/configuration-codec.ts', 'core/term-history.ts'],
    types: ['core', 'interfaces'],
    packages: ['msgpackr'],
    builtins: NODE_ONLY,
  },
  {
    zone: 'stores/memory',
    values: ['codec', ...GROUND, 'option-checks.ts', 'stores/*.ts'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
  {
    zone: 'stores/level',
    values: ['codec', ...GROUND, 'option-checks.ts', 'stores/*.ts', 'stores/files'],
    types: ['core', 'interfaces'],
    packages: ['level', 'abstract-level', 'classic-level'],
    builtins: NODE_ONLY,
  },
  {
    zone: 'stores/wal',
    values: ['codec', ...GROUND, 'option-checks.ts', 'renamed-options.ts', 'stores/*.ts', 'stores/files'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    zone: 'stores/files',
    values: ['codec', ...GROUND, 'stores/*.ts'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    zone: 'stores/*.ts',
    values: ['codec', ...GROUND],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
  {
    zone: 'transports/memory',
    values: ['codec', ...GROUND, 'option-checks.ts'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
  {
    zone: 'transports/tcp',
    values: ['codec', ...GROUND, 'option-checks.ts', 'renamed-options.ts'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    zone: 'prometheus',
    values: [
      ...GROUND,
      'option-checks.ts',
      'node/runtime/internals.ts',
      'node/platform/machine-tree.ts',
      ...STATUS_FORMATTING,
    ],
    types: ['core', 'interfaces', 'node'],
    packages: ['prom-client'],
    builtins: BROWSER_SAFE,
  },
  {
    zone: 'state-machines',
    values: [
      ...GROUND,
      'option-checks.ts',
      'codec',
      'node/platform',
      'node/disks/find-disks.ts',
      'node/replicated/member-parts.ts',
      'node/replicated/part-versions.ts',
    ],
    types: ['core', 'interfaces', 'node'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
  {
    // Replicated: it computes the same on every node.
    zone: 'cluster/state',
    values: [...GROUND, 'option-checks.ts', 'codec', 'state-machines', 'node/platform'],
    types: ['interfaces'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
  {
    // Below `cluster/maps`, whose writes and stores use the budgets.
    zone: 'cluster/budgets',
    values: [
      ...GROUND,
      'heap.ts',
      'option-checks.ts',
      'cluster/state',
      'node/platform',
      'node/options/member-tags.ts',
      'node/reporting/budget-usage.ts',
    ],
    types: ['cluster/engine'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    // The cluster layer uses the public API of the node, and the internals in `layer-access.ts`.
    zone: 'cluster',
    values: [
      ...GROUND,
      'option-checks.ts',
      'index.ts',
      'codec',
      'node/platform',
      'node/options/member-tags.ts',
      'node/reporting/failure-tolerance.ts',
      'node/options/self-repair.ts',
      'state-machines',
      'stores',
      'transports',
      'renamed-options.ts',
      'node/layer-access.ts',
      'node/other-build.ts',
      'node/channels/limits.ts',
      'node/reporting/budget-usage.ts',
      'node/reporting/application-status.ts',
    ],
    types: ['core', 'interfaces', 'node'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    // Of BullMQ it takes only types: the library runs without it.
    zone: 'bullmq',
    values: [
      ...GROUND,
      'option-checks.ts',
      'cluster',
      'codec/msgpack.ts',
      'node/platform',
      'node/layer-access.ts',
      'node/other-build.ts',
      'state-machines',
    ],
    types: ['interfaces', 'node'],
    packages: ['bullmq'],
    builtins: NODE_ONLY,
  },
  {
    // The abstract-level layer uses the public API of the node, and the guards of the LevelDB log store.
    zone: 'abstract-level',
    values: [
      ...GROUND,
      'option-checks.ts',
      'codec',
      'node/platform',
      'stores/files',
      'stores/level',
      'node/layer-access.ts',
      'node/other-build.ts',
      'heap.ts',
      'state-machines/due-ticker.ts',
      'state-machines/log-clock.ts',
      'stores/serial.ts',
      'interfaces/volume-space.ts',
    ],
    types: ['core', 'interfaces', 'node'],
    packages: ['level', 'abstract-level'],
    builtins: NODE_ONLY,
  },
  {
    // The `helios-raft` program. Nothing but its launcher imports it.
    zone: 'cli',
    values: [
      ...GROUND,
      'core',
      'codec',
      'node',
      'stores',
      'state-machines/sections.ts',
      'abstract-level',
      'transports/tcp/options.ts',
      'cluster/startup/folders.ts',
      'cluster/tiebreaker.ts',
    ],
    types: ['interfaces', 'cluster'],
    packages: [],
    builtins: NODE_ONLY,
  },
  { zone: 'try-out', values: ['cli/cli-main.ts'], types: [], packages: [], builtins: NODE_ONLY },
  {
    zone: 'status-page',
    values: [...GROUND, 'option-checks.ts', 'node/platform', ...STATUS_FORMATTING, 'node/diagnosis'],
    types: ['core', 'interfaces', 'node'],
    packages: [],
    builtins: NODE_ONLY,
  },
  {
    zone: 'opentelemetry',
    values: [...GROUND, 'option-checks.ts'],
    types: ['node'],
    packages: ['@opentelemetry/api'],
    builtins: BROWSER_SAFE,
  },
  {
    zone: 'index.ts',
    values: ['node', 'state-machines', 'codec', ...GROUND, 'stores/memory', 'transports/memory'],
    types: ['core', 'interfaces'],
    packages: [],
    builtins: BROWSER_SAFE,
  },
]
