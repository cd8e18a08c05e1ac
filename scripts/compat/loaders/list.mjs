// The tools that `npm run loaders` tests. Each has its packages, the files of a small project, and the commands that
// build and run it.
const TYPESCRIPT = ['typescript@5.9.3', '@types/node@22.20.8']

/** The module systems, one per table column. `type` goes into the project's package.json. */
export const KINDS = [
  { name: 'ES modules', type: 'module', take: (names, from) => `import { ${names} } from '${from}'` },
  { name: 'CommonJS', type: 'commonjs', take: (names, from) => `const { ${names} } = require('${from}')` },
]
const [ESM] = KINDS

/**
 * Returns the source of a function `use`, which writes to a cluster on disk and TCP, reopens it, and saves the value
 * that it reads back to the file `read`.
 */
const use = ({ take }) => `${take('writeFileSync', 'node:fs')}
${take('consoleLogger', 'helios-raft')}
${take('openCluster', 'helios-raft/cluster')}

async function use(isReady = Promise.resolve(0)) {
  const options = { directory: 'data', node: { logger: consoleLogger('error') } }
  const first = await openCluster(options)
  await isReady
  await first.lock('door').run({}, () => first.map('shop').set('order', { items: ['bolt'] }))
  await first.close()
  const second = await openCluster(options)
  await second.sync()
  writeFileSync('read', JSON.stringify(second.map('shop').get('order')))
  await second.close()
}
`
/** Expected contents of the `read` file. */
export const WRITTEN = '{"items":["bolt"]}'

/**
 * A program keeps libuv's pool busy, and writes only once a thread of the log has answered some calls, so that bundling
 * can't break those threads unseen.
 */
const program = (kind) => `${kind.take('pbkdf2', 'node:crypto')}
${use(kind)}let replies = 0
function hash() { if (replies < 8) pbkdf2('a', 'b', 300_000, 32, 'sha256', hash) }
for (let count = 0; count < 8; count++) hash()
void use(new Promise((resolve) => process.on('worker', (thread) => {
  // A first listener on a loader's own thread would keep the process alive.
  if (thread.listenerCount('message') > 0) thread.on('message', () => ++replies === 8 && resolve(0))
})))
`
const testOf = (kind, first = '') => `${use(kind)}it('writes', async () => {\n${first}\nawait use()\n})\n`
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
  packages: ['vitest@4.1.12'],
  files: (kind) => ({ 'use.test.js': testOf(kind, first) }),
  commands: () => [['vitest/vitest.mjs', 'run', '--globals', '--testTimeout=60000']],
})

/** TypeScript sources use `import` for both module systems. For CommonJS, the compiler emits `require`. */
const typescript = (module) => ({
  'main.ts': program(ESM),
  'tsconfig.json': JSON.stringify({ compilerOptions: { module, target: 'es2023', strict: true, types: ['node'] } }),
})

/**
 * `commands` returns argument lists for Node.js. A path that starts with a package name is resolved in node_modules.
 */
export const LOADERS = [
  jest('Jest', ''),
  jest('Jest with fake timers', 'jest.useFakeTimers()'),
  vitest('Vitest', ''),
  vitest('Vitest with fake timers', 'vi.useFakeTimers()'),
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
    packages: ['tsx@4.23.16'],
    files: () => typescript('nodenext'),
    commands: () => [['tsx/dist/cli.mjs', 'main.ts']],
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
  {
    name: 'Next.js',
    packages: ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1'],
    // The build runs a static route once, from the bundle that the server would load.
    files: (kind) => ({
      'app/route.js': `${kind.take('use', '../use.js')}\nexport const dynamic = 'force-static'\nexport const GET = () => use().then(() => new Response())\n`,
      'use.js': `${use(kind)}${isEsm(kind) ? 'export { use }' : 'module.exports = { use }'}\n`,
      // Routes are ES modules in any project, and Next.js refuses them under "type": "commonjs".
      'package.json': '{}',
    }),
    commands: () => [['next/dist/bin/next', 'build']],
  },
  {
    name: 'esbuild',
    packages: ['esbuild@0.28.2'],
    files: (kind) => ({
      'main.js': program(kind),
      'build.cjs': `require('esbuild').buildSync({
        entryPoints: ['main.js'], bundle: true, platform: 'node', format: '${isEsm(kind) ? 'esm' : 'cjs'}', outfile: 'out/main.js' })`,
    }),
    commands: () => [['build.cjs'], ['out/main.js']],
  },
  {
    name: 'webpack',
    packages: ['webpack@5.114.3'],
    files: (kind) => ({
      'main.js': program(kind),
      'build.cjs': `const isModule = ${isEsm(kind)}
        const output = { path: __dirname + '/out', filename: 'main.js', module: isModule }
        require('webpack')({ entry: './main.js', target: 'node20', mode: 'production', output, experiments: { outputModule: isModule } }, (error, stats) => {
          if (error || stats.hasErrors() || stats.hasWarnings()) throw error ?? new Error(stats.toString('errors-warnings').trim())
        })`,
    }),
    commands: () => [['build.cjs'], ['out/main.js']],
  },
]

/** Returns a row title that includes the tool's version. */
export const titleOf = ({ name, packages: [first] }) =>
  first === undefined ? name : `${name} (${first.split('@').at(-1)})`
