// Measures reads and writes with and without an `AsyncLocalStorage` around each call. The three nodes run in this
// process with their logs in memory, so that neither a disk nor a socket hides the cost of binding async contexts.
import { AsyncLocalStorage } from 'node:async_hooks'
import { buildsOf } from '../cluster/checkouts.js'
import { nextCommand, withLocalNodes } from '../cluster/local-nodes.js'
import { closedLoop } from '../measure/load.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

const SYSTEM = 'helios'
const IDS = ['a', 'b', 'c']

type Options = OptionsOf<'request-contexts'>

export async function requestContextsBenchmark(options: Options, progress: Progress): Promise<Result> {
  const builds = buildsOf(SYSTEM, options.checkouts)
  // One unreported round, in which V8 compiles each build.
  for (const { checkout } of builds) await measure(checkout, options)
  const turns = await inTurns(builds, { ...options, progress }, ({ checkout }) => measure(checkout, options))
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  return { notes: [`${options.rounds} rounds, callers on the leader.`], tables: turnTables('calls/s', turns, ratios) }
}

function measure(checkout: string, options: Options): Promise<Rows> {
  return withLocalNodes(
    IDS,
    () => ({}),
    async (leader) => ({
      ...(await ratesOf('writes', () => leader.propose(nextCommand()), options)),
      ...(await ratesOf('reads', () => leader.read(() => 0), options)),
      ...(await ratesOf('local reads', () => leader.read(() => 0, { consistency: 'local' }), options)),
    }),
    checkout,
  )
}

async function ratesOf(name: string, call: () => Promise<unknown>, { proposers, seconds }: Options): Promise<Rows> {
  const request = new AsyncLocalStorage<object>()
  const rateOf = async (callers: number, each: typeof call): Promise<number> => {
    const { perSecond, failure } = await closedLoop({ callers, seconds, call: each })
    if (failure !== null) throw new Error(`one of the ${name} failed: ${failure}`)
    return perSecond
  }
  const rows: Rows = {}
  for (const callers of proposers) {
    rows[`${name}, ${callers} callers`] = await rateOf(callers, call)
    rows[`${name}, ${callers} callers, AsyncLocalStorage`] = await rateOf(callers, () => request.run({}, call))
  }
  return rows
}
