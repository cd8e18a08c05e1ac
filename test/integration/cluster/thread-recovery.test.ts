// Job modules that load late or not at all, and threads that crash, in a cluster of one process.
// @module-tag slow
import { execFile } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { MemoryNetwork, memoryStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('./thread-recovery.mjs', import.meta.url))
const SLOW = { tags: 'slow', timeout: 60_000 }

/** The files `away` and `slow` make the module fail or wait while it loads. A job's data selects its behaviour. */
const MODULE = `import { existsSync, rmSync } from 'node:fs'
const has = (name) => existsSync(new URL(name, import.meta.url))
const waitWhile = async (name) => { while (has(name)) await new Promise((resolve) => setTimeout(resolve, 5)) }
if (has('away once')) throw (rmSync(new URL('away once', import.meta.url)), new Error('the database is starting'))
if (has('away')) throw new Error('the database is starting')
await waitWhile('slow')
let explode
export default async ({ data }) => {
  if (data === 'exit') process.exit(3)
  if (data === 'wait') await waitWhile('busy')
  if (data === 'forget') void waitWhile('busy').then(() => { throw new Error('not awaited', { cause: 'disk full' }) })
  if (data === 'arm') void new Promise((_, reject) => (explode = reject))
  if (data === 'explode') await new Promise(() => explode(new Error('not awaited')))
  return 'done'
}`

function project(files: Record<string, string> = { 'job.mjs': MODULE }) {
  const directory = tempDirectory('helios-threads-')
  const create = (name: string, text = ''): void => {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  for (const [name, text] of Object.entries(files)) create(name, text)
  return { directory, create, remove: (name: string) => rmSync(join(directory, name)) }
}

async function opened(concurrency = 1) {
  const files = project()
  const errors = new EventEmitter()
  const error = (fields: object, text: string): void => void errors.emit('line', { ...fields, text })
  const node = { logger: { debug() {}, info() {}, warn() {}, error } }
  const transport = new MemoryNetwork().transport('a')
  const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport, node })
  onTestFinished(() => cluster.close())
  const queue = cluster.queue<string, string>('work')
  const worker = queue.work(pathToFileURL(join(files.directory, 'job.mjs')), { concurrency })
  const add = (data: string, options = {}) => queue.add(data, { attempts: 1, ...options })
  const run = async (data: string) => (await add(data)).result()
  await run('first')
  /** Adds a job, and resolves when it has been assigned and then returned to the queue. */
  const addUntilReturned = async () => {
    const changes = queue.watch()
    const job = await add('next')
    let wasAssigned = false
    for await (const { id, state } of changes) {
      if (id === job.id && wasAssigned && state !== 'running') break
      wasAssigned ||= id === job.id && state === 'running'
    }
    return job
  }
  return { ...files, cluster, queue, worker, add, run, addUntilReturned, nextError: () => once(errors, 'line') }
}

/** Runs a program without a logger, which runs some jobs and closes. */
function runProgram(cwd: string, args: readonly string[], flags: readonly string[] = []) {
  return new Promise<{ code: unknown; output: string }>((resolve) => {
    const child = execFile(process.execPath, [...flags, PROGRAM, ...args], { cwd }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    )
    onTestFinished(() => void child.kill())
  })
}

it("a job returns to the queue with all its attempts while a new thread can't load, and runs later", SLOW, async () => {
  const { cluster, queue, run, create, remove, addUntilReturned } = await opened()
  create('away')
  await expect(run('exit')).rejects.toThrow('exit code 3')
  const job = await addUntilReturned()
  expect(queue.get(job.id)).toMatchObject({ state: 'waiting', failures: 0, stalls: 0 })
  expect([cluster.queues()[0]?.capacity, cluster.health().ready]).toEqual([0, true])
  remove('away')
  expect(await job.result()).toBe('done')
})

it('the threads that have loaded their module keep running jobs while further ones fail to load', SLOW, async () => {
  const { cluster, add, create, remove, addUntilReturned } = await opened(3)
  create('away')
  create('busy')
  await add('wait')
  const job = await addUntilReturned()
  expect(cluster.queues()[0]?.capacity).toBe(1)
  remove('busy')
  expect(await job.result()).toBe('done')
})

it('stopping a worker returns a job that waits for a thread to load', SLOW, async () => {
  const { queue, worker, add, run, create } = await opened()
  create('slow')
  await expect(run('exit')).rejects.toThrow('exit code 3')
  const job = await add('next')
  await worker.stop()
  expect(queue.get(job.id)).toMatchObject({ state: 'waiting', failures: 0 })
})

it(
  'an uncaught error in an idle thread is logged with its cause, and the next job gets a new thread',
  SLOW,
  async () => {
    const { run, create, remove, nextError } = await opened()
    create('busy')
    await run('forget')
    const logged = nextError()
    remove('busy')
    expect(await logged).toMatchObject([
      {
        text: expect.stringContaining('may belong to an earlier job'),
        queue: 'work',
        reason: 'not awaited',
        stack: expect.stringContaining('[cause]: disk full'),
      },
    ])
    expect(await run('next')).toBe('done')
  },
)

it("an earlier job's uncaught error is logged, and the job that it fails names that possibility", SLOW, async () => {
  const { run, nextError } = await opened()
  await run('arm')
  const logged = nextError()
  await expect(run('explode')).rejects.toMatchObject({
    cause: { message: 'not awaited', stack: expect.stringContaining('may belong to an earlier job') },
  })
  expect(await logged).toMatchObject([{ reason: 'not awaited' }])
})

it('without a logger, a failed load and a crash are printed, and the program exits with 0', SLOW, async () => {
  const { directory, create } = project()
  create('away once')
  const { code, output } = await runProgram(directory, ['job.mjs', 'exit', 'next'])
  expect(output).toMatch(/could not be loaded.*the database is starting.*A job thread ended unexpectedly/s)
  expect([code, output.includes('next: done')]).toEqual([0, true])
})

it.each(['job.tsx', 'job.mjs'])(
  'the error for TypeScript that Node.js cannot load for %s recommends tsx',
  SLOW,
  async (file) => {
    const { directory } = project({
      'job.tsx': 'export default () => {}',
      'job.mjs': "export { default } from './job.tsx'",
      'package.json': '{ "type": "module" }',
    })
    expect((await runProgram(directory, [file])).output).toContain('start the program with tsx')
  },
)

/** A stand-in for tsx, which compiles every `.ts` file to the same job. `npm run loaders -- tsx` tests the real one. */
const TSX = {
  'node_modules/tsx/package.json': JSON.stringify({
    name: 'tsx',
    exports: {
      '.': './dist/loader.mjs',
      './esm/api': './esm.mjs',
      './cjs/api': './cjs.cjs',
    },
  }),
  'node_modules/tsx/dist/loader.mjs': '',
  'node_modules/tsx/hooks.mjs': `export const load = (url, context, next) => url.endsWith('.ts')
    ? { format: 'module', source: 'export default () => globalThis.fromCommonJs', shortCircuit: true } : next(url)`,
  'node_modules/tsx/cjs.cjs': "exports.register = () => (globalThis.fromCommonJs = 'compiled')",
  'node_modules/tsx/esm.mjs': `import module from 'node:module'
    export const register = () => module.register('./hooks.mjs', import.meta.url)`,
}

it.each([
  ['tsx', 'job.ts'],
  ['./node_modules/tsx/dist/loader.mjs', 'job.ts'],
  ['tsx', 'job.mjs'],
])(
  'under --import %s, a thread loads %s with that tsx if Node.js fails, and logs no error',
  SLOW,
  async (loader, file) => {
    const { directory } = project({
      ...TSX,
      'job.ts': 'not JavaScript',
      'job.mjs': "export { default } from './job.ts'",
    })
    const { output } = await runProgram(directory, [file, 'next'], ['--import', loader])
    expect(output).toContain('next: compiled')
    expect(output).not.toContain('could not be loaded')
  },
)

it('under tsx, a TypeScript module that Node.js can load is loaded without tsx', SLOW, async () => {
  const { directory } = project({ ...TSX, 'job.ts': "export default (): string => 'native'" })
  const flags = ['--import', 'tsx']
  expect((await runProgram(directory, ['job.ts', 'next'], flags)).output).toContain('next: native')
})

it('once a module has needed tsx, later threads load it with tsx straight away', SLOW, async () => {
  const { directory } = project({
    ...TSX,
    'job.mjs': `import { appendFileSync, readFileSync } from 'node:fs'
      appendFileSync('loads', (globalThis.fromCommonJs ?? 'native') + ' ')
      if (!globalThis.fromCommonJs) throw new Error('needs tsx')
      export default ({ data }) => (data === 'exit' ? process.exit() : readFileSync('loads', 'utf8'))`,
  })
  const { output } = await runProgram(directory, ['job.mjs', 'exit', 'next'], ['--import', 'tsx'])
  expect(output).toContain('next: native compiled compiled')
})
