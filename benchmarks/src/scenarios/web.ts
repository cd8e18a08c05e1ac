// Compares sessions, rate limits, Socket.IO and Keyv on this library with the usual packages on Redis. Every system runs
// the same application in three processes, and gets the same numbers of requests in the same order.
import { connectionsTo, ratiosOf, type System, selectSystems } from '../applications/systems.js'
import type { ClientCalls } from '../applications/web-clients-process.js'
import type { WebLoad } from '../applications/web-loads.js'
import type { WebCalls } from '../applications/web-process.js'
import { Child } from '../cluster/child.js'
import { inSandbox, type Sandbox } from '../cluster/sandbox.js'
import { withCpuTime } from '../measure/process-family.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

const APPLICATION = new URL('../applications/web-process.js', import.meta.url)
const CLIENTS = new URL('../applications/web-clients-process.js', import.meta.url)
const PACKAGES = [
  'redis@6.4.0',
  'connect-redis@11.0.0',
  'rate-limit-redis@6.0.1',
  '@socket.io/redis-adapter@8.3.0',
  '@keyv/redis@6.3.0',
]
const MANY = 48
/**
 * The numbers of requests measured before the warm-up (cold) and after it (warm), as fractions of the number in the
 * warm-up.
 */
const SHARES = { cold: 1 / 10, warm: 1 / 5 }

type Options = OptionsOf<'web'>

interface Row {
  readonly label: string
  readonly load: WebLoad
  readonly callers: number
}

/**
 * The report's rows, in groups that exercise the same code. The load of a group's first row is measured once before the
 * warm-up, and then also serves as the warm-up.
 */
const GROUPS: Readonly<Record<Options['webRows'][number], readonly [Row, ...Row[]]>> = {
  sessions: [
    { label: 'session', load: 'session', callers: MANY },
    { label: 'session without saves', load: 'unchanged', callers: MANY },
    { label: 'session, 3 clients', load: 'session', callers: 3 },
  ],
  limits: [
    { label: 'rate-limited', load: 'within', callers: MANY },
    { label: 'flood', load: 'flood', callers: MANY },
  ],
  broadcasts: [
    { label: 'broadcast', load: 'broadcast', callers: MANY },
    { label: 'broadcast, 1 client', load: 'broadcast', callers: 1 },
  ],
  keyv: [
    { label: 'fresh Keyv read, 64 clients', load: 'keyv', callers: 64 },
    { label: 'fresh Keyv read, 1 client', load: 'keyv', callers: 1 },
  ],
}

export async function webBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { webSystems: names, rounds, requests } = options
  const { systems, notes } = selectSystems({ names, wanted: PACKAGES }, options, progress)
  const turns = await inTurns(systems, { rounds, progress }, (system) =>
    inSandbox(options.directory, (sandbox) => measure(system, sandbox, options)),
  )
  const method = `${rounds} rounds, ${MANY} clients. Warm is after ${requests} requests. Processor time is that of the three applications and of Redis, without the clients.`
  const ratios = ratiosOf(systems, ['everysec', 'redis'])
  return { notes: [...notes, method], tables: turnTables('A web application', turns, ratios) }
}

async function measure(system: System, sandbox: Sandbox, { webRows, requests }: Options): Promise<Rows> {
  const connections = await connectionsTo(system, sandbox, 3)
  const applications = connections.map((connection) => {
    return { connection, child: sandbox.add(new Child<WebCalls>({}, APPLICATION)) }
  })
  const ports = await Promise.all(applications.map(({ child, connection }) => child.request('listen', connection)))
  const pids = sandbox.pids()
  const clients = sandbox.add(new Child<ClientCalls>({ ports }, CLIENTS))
  const rows: Rows = {}
  async function record(pass: keyof typeof SHARES, { label, load, callers }: Row): Promise<void> {
    const count = Math.ceil(requests * SHARES[pass])
    const { result, cpuUs } = await withCpuTime(pids, () => clients.request('run', { load, callers, count }))
    rows[`${pass} ${label}: requests/s`] = result.perSecond
    rows[`${pass} ${label}: p50 ms`] = result.p50Us / 1_000
    rows[`${pass} ${label}: p99 ms`] = result.p99Us / 1_000
    rows[`${pass} ${label}: CPU µs per request`] = cpuUs / count
  }
  // Wait for the client process to start by running a load of no requests. Otherwise the first measurement would
  // include the CPU time that the idle servers use meanwhile.
  await clients.request('run', { load: 'session', callers: 1, count: 0 })
  for (const [at, name] of [...new Set(webRows)].entries()) {
    const [first] = GROUPS[name]
    await record('cold', first)
    if (at === 0) await applications[0]?.child.request('reachSteadyState', applications[0].connection)
    await clients.request('run', { ...first, count: requests })
    for (const row of GROUPS[name]) await record('warm', row)
  }
  return rows
}
