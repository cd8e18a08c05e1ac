// Measures the CPU time of loops over many records in a transaction, against the same function on plain data. A record
// has five fields, and each loop reads one. The transaction runs through `run`, without a node.
import { THIS_CHECKOUT } from '../cluster/checkouts.js'
import { loadLibrary } from '../cluster/library.js'
import { threadCpuMs } from '../measure/blocks.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

interface Account {
  readonly id: number
  readonly owner: string
  readonly cents: number
  readonly isOpen: boolean
  readonly updatedAt: number
}

interface Accounts {
  readonly byId: ReadonlyMap<number, Account>
  readonly list: readonly Account[]
}

type LoopName = keyof typeof IN_TRANSACTIONS

const RECORD_COUNT = 300_000
/** A thread's CPU time may advance only every few ms, which is longer than one loop over plain data. */
const MIN_SAMPLE_MS = 200

// Each loop is written twice, because V8 optimizes a function for the kinds of objects that it has seen.
const IN_TRANSACTIONS = {
  'sum over a Map'({ byId }: Accounts): number {
    let sum = 0
    for (const { cents } of byId.values()) sum += cents
    return sum
  },
  'filter of an array': ({ list }: Accounts): number => list.filter(({ cents }) => cents < 0).length,
}
const ON_PLAIN_DATA: typeof IN_TRANSACTIONS = {
  'sum over a Map'({ byId }) {
    let sum = 0
    for (const { cents } of byId.values()) sum += cents
    return sum
  },
  'filter of an array': ({ list }) => list.filter(({ cents }) => cents < 0).length,
}

export async function transactionLoopsBenchmark(
  { rounds }: OptionsOf<'transaction-loops'>,
  progress: Progress,
): Promise<Result> {
  const library = await loadLibrary(THIS_CHECKOUT)
  const list = (): Account[] =>
    Array.from({ length: RECORD_COUNT }, (_, id) => ({
      id,
      owner: `user-${id % 999}`,
      cents: id,
      isOpen: true,
      updatedAt: id,
    }))
  const initialState: Accounts = { byId: new Map(list().map((account) => [account.id, account])), list: list() }
  const machine = library.createStateMachine({ initialState, transactions: IN_TRANSACTIONS })
  const names = Object.keys(IN_TRANSACTIONS) as LoopName[]
  const systems = [
    { name: 'transaction', run: (name: LoopName) => machine.run(name) },
    { name: 'plain data', run: (name: LoopName) => ON_PLAIN_DATA[name](machine.state) },
  ]
  const measure = async ({ run }: (typeof systems)[number]): Promise<Rows> =>
    Object.fromEntries(names.map((name) => [`${name}, CPU ms`, cpuMsOf(() => run(name))]))
  for (const system of systems) await measure(system)
  const turns = await inTurns(systems, { rounds, progress }, measure)
  const tables = turnTables(`A loop over ${RECORD_COUNT} records`, turns, [['transaction', 'plain data']])
  return { notes: [`${rounds} rounds in one process.`], tables }
}

function cpuMsOf(action: () => unknown): number {
  const beganMs = threadCpuMs()
  let count = 0
  for (; threadCpuMs() - beganMs < MIN_SAMPLE_MS; count++) action()
  return (threadCpuMs() - beganMs) / count
}
