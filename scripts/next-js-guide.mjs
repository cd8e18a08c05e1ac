// Tests examples/guides/next-js against a real Next.js. Run `node scripts/next-js-guide.mjs VERSION` on a built package.
// It installs into a temporary folder, builds an application with `cacheComponents`, without it, and for standalone
// servers, and runs three servers of each build on loopback.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePorts } from '../test/support/free-addresses.js'
import { fileURLToPath } from 'node:url'
import { commandLine } from './build/programs.mjs'
import { packLibrary } from './release/packed-library.mjs'

const IDS = ['a', 'b', 'c']
/** A page and a route handler for each kind of cache. */
const PATHS = ['/', '/used', '/data', '/data?used']
const TIMEOUT_MS = 30_000
/** What each build adds to the guide's configuration. */
const BUILDS = [
  { extra: 'cacheComponents: true', prepare: prepareNextStart },
  { extra: 'experimental: { useCache: true }', prepare: prepareNextStart },
  { extra: "cacheComponents: true, output: 'standalone'", prepare: prepareStandalone },
]

const APPLICATION = {
  'app/layout.js': 'export default ({ children }) => <html><body>{children}</body></html>',
  'app/price.js': `import { readFile } from 'node:fs/promises'
    import { cacheLife, cacheTag, unstable_cache } from 'next/cache'
    const read = async () => '[' + (await readFile(/* turbopackIgnore: true */ process.env.PRICE_FILE, 'utf8')) + ']'
    export const cached = unstable_cache(read, ['price'], { tags: ['price'] })
    export async function used() { 'use cache'; cacheTag('price'); cacheLife('days'); return read() }`,
  'app/page.js': `import { cached } from './price'
    export default async () => <p>{await cached()}</p>`,
  'app/used/page.js': `import { used } from '../price'
    export default async () => <p>{await used()}</p>`,
  'app/data/route.js': `import { revalidatePath, revalidateTag } from 'next/cache'
    import { connection } from 'next/server'
    import { cached, used } from '../price'
    export async function GET({ nextUrl }) {
      await connection()
      return new Response(await (nextUrl.searchParams.has('used') ? used() : cached()))
    }
    export async function POST(request) {
      const { path, profile } = await request.json()
      if (path) revalidatePath(path, 'layout')
      else revalidateTag('price', profile)
      return new Response('ok')
    }`,
  'app/copies/route.js': `import { RaftNode } from 'helios-raft'
    import { connection } from 'next/server'
    export async function GET() {
      await connection()
      return new Response((await globalThis.nextCluster).node instanceof RaftNode ? 'one' : 'two')
    }`,
}

const [version] = process.argv.slice(2)
if (version === undefined || version.startsWith('-')) {
  console.error('usage: node scripts/next-js-guide.mjs VERSION, such as 16.5.3 or latest')
  process.exit(version === '--help' ? 0 : 2)
}
const root = fileURLToPath(new URL('..', import.meta.url))
const scratch = mkdtempSync(join(tmpdir(), 'helios-next-'))
const folder = join(scratch, 'project')
const next = join(folder, 'node_modules/next/dist/bin/next')
const env = { ...process.env, NEXT_TELEMETRY_DISABLED: '1', PRICE_FILE: join(folder, 'price') }
const servers = new Map()
process.on('exit', () => {
  for (const server of servers.values()) server.kill('SIGKILL')
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))

function write(name, text) {
  mkdirSync(dirname(join(folder, name)), { recursive: true })
  writeFileSync(join(folder, name), text)
}

/** Writes the guide's files, with loopback addresses and with `extra` added to the configuration. */
function writeGuide(extra) {
  const page = readFileSync(join(root, 'docs/reference/cluster.md'), 'utf8')
  const files = { 'cluster-options.mjs': /```js\n(\/\/ cluster-options\.mjs\n[^]*?)```/.exec(page)[1] }
  for (const name of ['shared-cache.mjs', 'next.config.mjs']) {
    files[name] = readFileSync(join(root, 'examples/guides/next-js', name), 'utf8')
  }
  for (const [name, code] of Object.entries(files)) {
    const local = code.replaceAll(/10\.0\.0\.(\d):7100/g, (_, number) => `127.0.0.1:${ports[2 + Number(number)]}`)
    write(name, local.replace('export default {', `export default { ${extra},`))
  }
}

/** Copies the build for `next start`. Returns the server's folder, and the arguments for Node.js. */
function prepareNextStart(id) {
  const cwd = join(folder, id)
  rmSync(join(cwd, '.next'), { recursive: true, force: true })
  for (const name of ['.next', 'next.config.mjs', 'shared-cache.mjs', 'cluster-options.mjs']) {
    cpSync(join(folder, name), join(cwd, name), { recursive: true, preserveTimestamps: true })
  }
  return { cwd, args: [next, 'start', '-H', '127.0.0.1'] }
}

/** Copies a standalone build out of the project, so that it can't find the project's packages. */
function prepareStandalone(id) {
  const cwd = join(scratch, id)
  for (const name of ['.next', 'node_modules']) rmSync(join(cwd, name), { recursive: true, force: true })
  cpSync(join(folder, '.next/standalone'), cwd, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true })
  return { cwd, args: ['server.js'] }
}

/** Starts a server with a fresh copy of the build, keeping any cluster data from its previous run. */
async function start(id, prepare) {
  const { cwd, args } = prepare(id)
  const address = { HOSTNAME: '127.0.0.1', PORT: `${ports[IDS.indexOf(id)]}` }
  const own = { ...env, ...address, INSTANCE: id, CLUSTER_SECRET: 'known to the three servers of this trial' }
  servers.set(id, spawn(process.execPath, args, { cwd, env: own, stdio: ['ignore', 'ignore', 'inherit'] }))
  await eventually(() => assert(existsSync(join(cwd, 'data')), `'${id}' opens its cluster before any request`))
}

async function end(id, signal) {
  servers.get(id).kill(signal)
  await once(servers.get(id), 'exit')
  servers.delete(id)
}

const ask = async (id, path, options) =>
  (await fetch(`http://127.0.0.1:${ports[IDS.indexOf(id)]}${path}`, options)).text()

async function shows(price) {
  for (const id of servers.keys()) {
    for (const path of PATHS) assert.equal(/\[(\d)]/.exec(await ask(id, path))?.[1], `${price}`, `${path} at '${id}'`)
  }
}

async function eventually(check) {
  for (const until = Date.now() + TIMEOUT_MS; Date.now() < until; await pause(100)) {
    try {
      return await check()
    } catch {
      // Retry. The final attempt, after the loop, reports the error.
    }
  }
  return check()
}

async function change(id, price, how) {
  write('price', `${price}`)
  assert.equal(await ask(id, '/data', { method: 'POST', body: JSON.stringify(how) }), 'ok')
  await eventually(() => shows(price))
}

async function tryBuild({ extra, prepare }) {
  writeGuide(extra)
  write('price', '0')
  for (const name of ['.next', ...IDS]) rmSync(join(folder, name), { recursive: true, force: true })
  execFileSync(process.execPath, [next, 'build'], { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] })
  assert(!existsSync(join(folder, 'data')), 'the build opens no cluster')
  await Promise.all(IDS.map((id) => start(id, prepare)))
  await eventually(() => shows(0))
  assert.equal(await ask('a', '/copies'), 'one', 'the handler and the routes share one copy of the library')
  // Check that caching is active, or the checks below would pass even without a cache.
  write('price', '9')
  await shows(0)
  const expireNow = { profile: { expire: 0 } }
  await change('a', 1, expireNow)
  await change('b', 2, { path: '/' })
  await change('c', 3, { profile: 'max' })
  await end('c', 'SIGTERM')
  await change('a', 4, expireNow)
  await start('c', prepare)
  await eventually(() => shows(4))
  await Promise.all([end('b', 'SIGKILL'), end('c', 'SIGKILL')])
  await shows(4)
  await change('a', 5, expireNow)
  await end('a', 'SIGKILL')
}

const npm = (flags, cwd) => execFileSync(...commandLine('npm', flags), { cwd, encoding: 'utf8' })
const ports = await freePorts(6)
const { tarball } = await packLibrary(folder)
for (const [name, text] of Object.entries({ 'package.json': '{}', ...APPLICATION })) write(name, text)
npm(['install', '--no-audit', '--no-fund', tarball, `next@${version}`, 'react', 'react-dom'], folder)
const installed = JSON.parse(readFileSync(join(folder, 'node_modules/next/package.json'), 'utf8')).version
for (const build of BUILDS) {
  await tryBuild(build)
  console.log(`Next.js ${installed} with ${build.extra}: all three servers follow each revalidation`)
}
