// Measures three processes with transactions, in three steps: they open `--keys` accounts; they make transfers with new
// idempotency keys until the default budget is full, which is an hour of keys at the highest rate that it allows; and
// they take transfers without keys while each takes a snapshot. A key is a UUID, and its result a number.
import { type BankMember, startBank } from '../cluster/bank-cluster.js'
import { inSandbox } from '../cluster/sandbox.js'
import type { Progress, Result } from '../measure/rounds.js'
import type { Cell } from '../report/report.js'
import type { OptionsOf } from './options.js'

const COLUMNS = ['step', 'count', 'live heap, MiB', 'peak RSS, MiB', 'longest block, ms', 'in CPU ms', 'elections']
const CALLERS_PER_MEMBER = 4

export function transactionsMemoryBenchmark(
  { directory, store, keys: accountCount, seconds }: OptionsOf<'transactions-memory'>,
  progress: Progress,
): Promise<Result> {
  return inSandbox(directory, async (sandbox) => {
    const members = await startBank(sandbox, { kind: 'transactions', accountCount, store })
    const [leader] = members
    let snapshotMebibytes = 0
    const transferDuringSnapshots = async (): Promise<number> => {
      let count = 0
      for (const member of members) {
        const load = { callers: CALLERS_PER_MEMBER, seconds, isKeyed: false }
        const loads = Promise.all(members.map((each) => each.request('load', load)))
        snapshotMebibytes = await member.request('snapshot', null)
        for (const { operations, failure } of await loads) {
          if (failure !== null) throw new Error(`a call failed: ${failure}`)
          count += operations
        }
      }
      return count
    }
    const steps = {
      accounts: () => leader.request('fill', null).then(() => accountCount),
      'idempotency keys': () => leader.request('fillKeys', null),
      'transfers during snapshots': transferDuringSnapshots,
    }
    const rows: (readonly Cell[])[] = []
    for (const [name, step] of Object.entries(steps)) {
      progress(name)
      rows.push([name, ...(await measure(members, step))])
    }
    return {
      notes: [`Three processes, store ${store}. The last snapshot has ${Math.round(snapshotMebibytes)} MiB.`],
      tables: [{ title: 'The highest figure of any member', columns: COLUMNS, rows }],
    }
  })
}

async function measure(members: readonly BankMember[], step: () => Promise<number>): Promise<readonly Cell[]> {
  await Promise.all(members.map((member) => member.request('watch', null)))
  const count = await step()
  const observed = await Promise.all(members.map((member) => member.request('observe', null)))
  const heaps: number[] = []
  // One at a time, because a forced collection blocks its member.
  for (const member of members) heaps.push(await member.request('heapMebibytes', null))
  const highest = (key: keyof (typeof observed)[number]): number => Math.max(...observed.map((each) => each[key]))
  const figures = (['peakRssMebibytes', 'blockMs', 'blockCpuMs', 'newTerms'] as const).map(highest)
  return [count, Math.max(...heaps), ...figures]
}
