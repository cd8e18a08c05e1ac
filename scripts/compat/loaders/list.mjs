// The tools that `npm run loaders` tests. Each has its packages, the files of a small project, and the commands that
// build and run it.
const TYPESCRIPT = ['typescript@5.9.3', '@types/node@26.6.13']

/** The module systems, one per table column. `type` goes into the project's package.json. */
export const KINDS = [
  { name: 'ES modules', type: 'module', take: (names, from) => `import { ${names} } from '${from}'` },
  { name: 'CommonJS', type: 'commonjs', take: (names, from) => `const { ${names} } = require('${from}')` },
]
const [ESM] = KINDS

/** Returns the source of a function `copy`, which passes a value through a `ReplicatedLevel` on `levelStorage`. */
const throughLevelDb = ({ take }) => `${take('LevelState, ReplicatedLevel', 'helios-raft/abstract-level')}
${take('levelStorage', 'helios-raft/level')}

async function openShop() {
  const cluster = await openCluster({
    id: 'a',
    storage: levelStorage({ directory: 'level-data' }),
    transport: new MemoryNetwork().transport('a'),
    states: { data: new LevelState() },
    node: { logger: consoleLogger('error') },
  })
  const db = new ReplicatedLevel(cluster.state('data'), 'shop')
  // abstract-level would open it in queueMicrotask, which Jest's fake timers replace.
  await db.open()
  return { cluster, db }
}

async function copy(value = '') {
  const first = await openShop()
  await first.db.put('order', value)
  await first.cluster.close()
  const second = await openShop()
  const values = await second.db.values().all()
  await second.cluster.close()
  return values.join()
}
`
const withoutLevelDb = () => 'const copy = async (value) => value'

/**
 * Returns the source of a function `use`, which writes to a cluster on disk and TCP, reopens it, and saves a copy of the
 * value that it reads back to the file `read`.
 */
const use = (kind, copy = throughLevelDb) => `${kind.take('writeFileSync', 'node:fs')}
${kind.take('consoleLogger, createStateMachine, MemoryNetwork', 'helios-raft')}
${kind.take('openCluster', 'helios-raft/cluster')}
${copy(kind)}
async function use(isReady = () => true) {
  const options = { directory: 'data', node: { logger: consoleLogger('error') } }
  const first = await openCluster(options)
  await first.sync()
  while (!isReady()) {
    // These writes only make the log do I/O, and may time out while the thread pool is busy.
    await first.map('shop').set('visits', 1).catch((error) => { if (error.code !== 'RAFT_TIMEOUT') throw error })
  }
  await first.lock('door').run({}, () => first.map('shop').set('order', { items: ['bolt'] }))
  await first.close()
  const second = await openCluster(options)
  await second.sync()
  const order = JSON.stringify(second.map('shop').get('order'))
  await second.close()
  writeFileSync('read', await copy(order))
}
`
/** Expected contents of the `read` file. */
export const WRITTEN = '{"items":["bolt"]}'

/**
 * A program keeps libuv's pool busy, and writes until a thread of the log has answered some calls, so that bundling
 * can't break those threads unseen. It opens the cluster first, which a busy pool would make take a minute.
 */
const program = (kind, copy) => `${kind.take('pbkdf2', 'node:crypto')}
${use(kind, copy)}let replies = 0
let hashCount = 0
function hash() { if (replies < 8) pbkdf2('a', 'b', 300_000, 32, 'sha256', hash) }
process.on('worker', (thread) => {
  // A first listener on a loader's own thread would keep the process alive.
  if (thread.listenerCount('message') > 0) thread.on('message', () => replies++)
})
void use(() => {
  for (; hashCount < 8; hashCount++) hash()
  return replies >= 8
})
`
const testOf = (kind, first = '') => `${use(kind)}it('writes', async () => {\n${first}\nawait use()\n})\n`

/** Returns code that leaves the timers faked, after checking that a state may hold a `Date` from an earlier fake. */
const withFakeTimers = (runner) => `${runner}.useFakeTimers()
const dated = createStateMachine({ initialState: { since: new Date(0) }, apply() {} })
for (const next of ['useRealTimers', 'useFakeTimers']) {
  ${runner}[next]()
  await dated.snapshot({})
}`
const isEsm = (kind) => kind === ESM

const jest = (name, first) => ({
  name,
  packages: ['jest@30.5.2'],
  files: (kind) => ({ 'use.test.js': `${isEsm(kind) ? 'const { jest } = import.meta\n' : ''}${testOf(kind, first)}` }),
  commands: (kind) => [
    [...(isEsm(kind) ? ['--experimental-vm-modules'] : []), 'jest/bin/jest.js', '--testTimeout=60000'],
  ],
})

const vitest = (name, first) => ({
  name,
  packages: ['vitest@5.1.2'],
  files: (kind) => ({ 'use.test.js': testOf(kind, first) }),
  commands: () => [['vitest/vitest.mjs', 'run', '--globals', '--testTimeout=60000']],
})

/** TypeScript sources use `import` for both module systems. For CommonJS, the compiler emits `require`. */
const typescript = (module) => ({
  'main.ts': program(ESM),
  'tsconfig.json': JSON.stringify({ compilerOptions: { module, target: 'es2023', strict: true, types: ['node'] } }),
})

/** A job module that Node.js can't load by itself: it imports a sibling as `.js`, which has an enum. */
const THREAD_JOB = {
  'factor.ts': 'export enum Factor { double = 2 }\n',
  'job.ts': `import { Factor } from './factor.js'
export default ({ data }: { data: number }) => Factor.double * data
`,
  'worker.ts': `import { equal } from 'node:assert'
import { pathToFileURL } from 'node:url'
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'

void openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') }).then(async (cluster) => {
  const queue = cluster.queue('numbers')
  queue.work(pathToFileURL('job.ts'))
  const job = await queue.add(21)
  equal(await job.result({ timeoutMs: 60_000 }), 42)
  await cluster.close()
})
`,
}

const next = (name, copy, config) => ({
  name,
  packages: ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1'],
  // The build runs a static route once, from the bundle that the server would load.
  files: (kind) => ({
    'app/route.js': `${kind.take('use', '../use.js')}\nexport const dynamic = 'force-static'\nexport const GET = () => use().then(() => new Response())\n`,
    'use.js': `${use(kind, copy)}${isEsm(kind) ? 'export { use }' : 'module.exports = { use }'}\n`,
    'next.config.mjs': `export default ${JSON.stringify(config)}`,
    // Routes are ES modules in any project, and Next.js refuses them under "type": "commonjs".
    'package.json': '{}',
  }),
  commands: () => [['next/dist/bin/next', 'build']],
})

/** Lets the CommonJS packages in an ES module bundle load Node's modules. */
const DEFINE_REQUIRE = "const require = (await import('node:module')).createRequire(import.meta.url);"

const esbuild = (name, copy, optionsFor) => ({
  name,
  packages: ['esbuild@0.28.2'],
  files: (kind) => ({
    'main.js': program(kind, copy),
    'build.cjs': `require('esbuild').buildSync({ ...${JSON.stringify(optionsFor(kind))},
      entryPoints: ['main.js'], bundle: true, platform: 'node', format: '${isEsm(kind) ? 'esm' : 'cjs'}', outdir: 'out' })`,
  }),
  commands: () => [['build.cjs'], ['out/main.js']],
})

/** @param externals - the source of webpack's option */
const webpack = (name, copy, externals) => ({
  name,
  packages: ['webpack@5.114.6'],
  files: (kind) => ({
    'main.js': program(kind, copy),
    'build.cjs': `const isModule = ${isEsm(kind)}
      const output = { path: __dirname + '/out', filename: 'main.js', module: isModule }
      const external = { externals: ${externals}, externalsType: isModule ? 'module' : 'commonjs' }
      require('webpack')({ entry: './main.js', target: 'node26', mode: 'production', output, ...external, experiments: { outputModule: isModule } }, (error, stats) => {
        if (error || stats.hasErrors() || stats.hasWarnings()) throw error ?? new Error(stats.toString('errors-warnings').trim())
      })`,
  }),
  commands: () => [['build.cjs'], ['out/main.js']],
})

/**
 * `commands` returns argument lists for Node.js. A path that starts with a package name is resolved in node_modules.
 */
export const LOADERS = [
  jest('Jest', ''),
  jest('Jest with fake timers', withFakeTimers('jest')),
  vitest('Vitest', ''),
  vitest('Vitest with fake timers', withFakeTimers('vi')),
  {
    name: 'Mocha',
    packages: ['mocha@12.0.3'],
    files: (kind) => ({ 'use.test.js': testOf(kind) }),
    commands: () => [['mocha/bin/mocha.js', '--timeout=60000', 'use.test.js']],
  },
  {
    name: '`node:test`',
    packages: [],
    files: (kind) => ({ 'use.test.js': `${kind.take('it', 'node:test')}\n${testOf(kind)}` }),
    commands: () => [['--test', 'use.test.js']],
  },
  {
    name: 'tsx',
    packages: ['tsx@4.23.18'],
    files: () => ({ ...typescript('nodenext'), ...THREAD_JOB }),
    commands: () => [
      ['tsx/dist/cli.mjs', 'main.ts'],
      ['tsx/dist/cli.mjs', 'worker.ts'],
      ['--import=tsx', 'worker.ts'],
    ],
  },
  {
    name: 'ts-node',
    packages: ['ts-node@10.9.2', ...TYPESCRIPT],
    files: () => typescript('node16'),
    commands: (kind) => [isEsm(kind) ? ['--loader=ts-node/esm', 'main.ts'] : ['ts-node/dist/bin.js', 'main.ts']],
  },
  {
    name: 'tsc with `module: node16`',
    packages: TYPESCRIPT,
    files: () => typescript('node16'),
    commands: () => [['typescript/bin/tsc'], ['main.js']],
  },
  {
    name: 'tsc with `moduleResolution: node10`, as in Nest 10',
    packages: TYPESCRIPT,
    files: (kind) => typescript(isEsm(kind) ? 'es2022' : 'commonjs'),
    commands: () => [['typescript/bin/tsc', '--moduleResolution', 'node10'], ['main.js']],
  },
  next('Next.js without LevelDB', withoutLevelDb, {}),
  next('Next.js with `helios-raft` external', throughLevelDb, { serverExternalPackages: ['helios-raft'] }),
  esbuild('esbuild without LevelDB', withoutLevelDb, () => ({})),
  esbuild('esbuild with `helios-raft` external', throughLevelDb, () => ({ external: ['helios-raft'] })),
  // This is not the manual's way, but such bundles work. Only ES modules can be split.
  esbuild('esbuild with `classic-level` external, and code splitting', throughLevelDb, (kind) => ({
    external: ['classic-level'],
    ...(isEsm(kind) ? { splitting: true, banner: { js: DEFINE_REQUIRE } } : {}),
  })),
  webpack('webpack without LevelDB', withoutLevelDb, '[]'),
  webpack('webpack with `helios-raft` external', throughLevelDb, '/^helios-raft($|\\/)/'),
]

/** Returns a row title that includes the tool's version. */
export const titleOf = ({ name, packages: [first] }) =>
  first === undefined ? name : `${name} (${first.split('@').at(-1)})`
