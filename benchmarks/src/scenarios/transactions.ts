// Measures the rate of a transaction against that of the same function as `apply`. Each has three processes with TCP and
// the default codec, and they take turns. The state is a Map of 1,000 accounts. An input has five fields, and changes
// four fields of two accounts. With keys, `apply` opens a session for each.
import { startBank, type BankMember } from '../cluster/bank-cluster.js'
import { type BankKind, INITIAL_ACCOUNTS } from '../cluster/bank.js'
import { inSandbox } from '../cluster/sandbox.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

interface BankLoad {
  readonly name: string
  readonly callers: number
  readonly isSpread: boolean
  readonly isKeyed: boolean
}

const KINDS: readonly BankKind[] = ['transactions', 'apply']
const KEYS_WARM_UP_SECONDS = 4
// Keys come last, because they stay in the state.
const LOADS: readonly BankLoad[] = [
  { name: '1 caller', callers: 1, isSpread: false, isKeyed: false },
  { name: '64 on the leader', callers: 64, isSpread: false, isKeyed: false },
  { name: '64 on all members', callers: 64, isSpread: true, isKeyed: false },
  { name: '1,024 on all members', callers: 1_024, isSpread: true, isKeyed: false },
  { name: '64 on all members, with keys', callers: 64, isSpread: true, isKeyed: true },
]

export function transactionsBenchmark(options: OptionsOf<'transactions'>, progress: Progress): Promise<Result> {
  const { directory, store, rounds, seconds, warmUpSeconds } = options
  return inSandbox(directory, async (sandbox) => {
    const systems: { readonly name: BankKind; readonly members: readonly BankMember[] }[] = []
    for (const name of KINDS) {
      systems.push({ name, members: await startBank(sandbox, { kind: name, accountCount: INITIAL_ACCOUNTS, store }) })
    }
    progress(`each cluster warms up for ${warmUpSeconds} s`)
    // In turns, because V8 shrinks the heap of a process that idles for long. Each load takes other paths.
    const unkeyed = LOADS.filter(({ isKeyed }) => !isKeyed)
    for (let second = 0; second < warmUpSeconds; second++) {
      for (const { members } of systems) await measure(members, unkeyed[second % unkeyed.length] as BankLoad, 1)
    }
    const all = new Map(KINDS.map((name) => [name, Array.from({ length: rounds }, (): Rows => ({}))]))
    for (const load of LOADS) {
      for (const { members } of systems) await measure(members, load, load.isKeyed ? KEYS_WARM_UP_SECONDS : seconds)
      const turns = await inTurns(systems, { rounds, progress }, ({ members }) => measure(members, load, seconds))
      for (const name of KINDS) all.get(name)?.forEach((rows, round) => Object.assign(rows, turns.get(name)?.[round]))
    }
    return {
      notes: [`Three processes on one machine, store ${store}; ${rounds} rounds. CPU time covers all processes.`],
      tables: turnTables('A transfer', all, [['transactions', 'apply']]),
    }
  })
}

/** @throws Error if a call fails */
async function measure(members: readonly BankMember[], load: BankLoad, seconds: number): Promise<Rows> {
  const { name, callers, isSpread, isKeyed } = load
  const cpuUs = async (): Promise<number> =>
    sumOf(await Promise.all(members.map((each) => each.request('cpuUs', null))))
  const calling = isSpread ? members : members.slice(0, 1)
  await members[0]?.request('lead', null)
  const beforeUs = await cpuUs()
  const loads = await Promise.all(
    calling.map((member, at) =>
      member.request('load', { callers: Math.ceil((callers - at) / calling.length), seconds, isKeyed }),
    ),
  )
  const spentUs = (await cpuUs()) - beforeUs
  const failing = loads.find(({ failure }) => failure !== null)
  if (failing !== undefined) throw new Error(`${failing.failed} calls failed, the first with: ${failing.failure}`)
  return {
    [`${name}: calls/s`]: sumOf(loads.map(({ perSecond }) => perSecond)),
    [`${name}: CPU µs per call`]: spentUs / sumOf(loads.map(({ operations }) => operations)),
  }
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0)
}
