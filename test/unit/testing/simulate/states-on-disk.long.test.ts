// `simulate` runs a user's state on disk unchanged, and finds the bugs that only a disk or an upgrade exposes.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { type ApplyContext, combine, createStateMachine, type StateDisk } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { type AnyStateMachine, SimulatedCluster, SimulationFailure, simulate } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { Bank, CRASH, type Deposit, depositAt, FileTotal, JSON_VALUES, WIPE, workloadOf } from './disk-machines.js'

const workload = workloadOf(depositAt)
const cluster = { voters: 3, options: { snapshot: { trailingEntries: 0 } } }
const faults = { faults: [...CRASH, ...WIPE] }
const UPGRADE = {
  cluster: { voters: 3, options: { maxVersion: 1 } },
  faults: { faults: [{ atMs: 1_500, type: 'upgrade' }] },
} as const

async function failureOf(stateMachine: () => AnyStateMachine, options: object = {}): Promise<SimulationFailure> {
  const failure = await simulate({ stateMachine, workload, seed: 1, shrink: false, ...options }).catch((error) => error)
  expect(failure).toBeInstanceOf(SimulationFailure)
  return failure
}

describe('simulate with a LevelState', () => {
  it('a LevelState subclass keeps every acknowledged command through a crash and a wiped disk, and its seed repeats the run', async () => {
    const run = () => simulate({ stateMachine: () => new Bank(0), workload, cluster, faults, seed: 1 })
    const { traceHash, history, stateMachines, coverage, restored, warnings } = await run()
    const ofAnn = history.flatMap((call) => {
      return call.outcome === 'ok' && call.input.type === 'propose' && call.input.command.account === 'ann'
        ? [call.output]
        : []
    })
    const balances = [...stateMachines.values()].map((bank) => bank.balance('ann'))
    expect(balances).toEqual(Array(3).fill(Math.max(...(ofAnn as number[]))))
    expect(coverage).toMatchObject({ 'level.wiped': 1, 'point.logReset': 1 })
    expect({ restored, warnings }).toEqual({ restored: { restarts: 1, installs: 1 }, warnings: [] })
    expect((await run()).traceHash).toBe(traceHash)
  })

  it('a crash in a SimulatedCluster loses the commands that a LevelState had not committed, and no others', async () => {
    const executed: number[] = []
    class Watched extends Bank {
      protected override execute(deposit: Deposit, transaction: LevelTransaction, context: ApplyContext): number {
        executed.push(deposit.cents)
        return super.execute(deposit, transaction, context)
      }
    }
    const simulated = new SimulatedCluster({
      stateMachine: () => new Watched(),
      cluster: { voters: 1, options: {} },
      seed: 1,
    })
    await simulated.advance(2_000)
    await simulated.settle(simulated.leader!.propose({ account: 'ann', cents: 1 }))
    await simulated.advance(500)
    await simulated.settle(simulated.leader!.propose({ account: 'ann', cents: 2 }))
    await simulated.inject({ type: 'crash', node: 'n1' })
    await simulated.healAll()
    await simulated.advance(2_000)
    expect(executed).toEqual([1, 2, 2])
    await simulated[Symbol.asyncDispose]()
  })

  it("simulate runs parts in memory, in a LevelState and on a custom disk together, and skips the user's invariant while a part on disk is ahead", async () => {
    const createCount = () =>
      createStateMachine({ initialState: { count: 0 }, apply: (state, _: Deposit) => (state.count += 1) })
    const stateMachine = () => combine({ bank: new Bank(0), total: new FileTotal(), count: createCount() })
    const parts = ['count', 'bank', 'total'] as const
    const { restored } = await simulate({
      stateMachine,
      workload: workloadOf((at) => ({ part: parts[at % 3]!, command: { account: 'ann', cents: 1 } })),
      invariant: ({ parts: { bank, total, count } }, { index }) => {
        if (bank.balance('ann') + total.total + count.state.count > index) throw new Error('a part is ahead')
      },
      cluster,
      faults,
      seed: 1,
    })
    expect(restored).toEqual({ restarts: 1, installs: 1 })
  })

  it('simulate records a command that validate refuses with any error as rejected', async () => {
    const { history } = await simulate({
      stateMachine: () => new Bank(),
      workload: workloadOf((at) => ({ account: 'ann', cents: at })).slice(0, 2),
      seed: 1,
    })
    expect(history.map(({ outcome }) => outcome)).toEqual(['rejected', 'ok'])
  })

  it('simulate names the class field that a LevelState loses, and shrinks the workload', async () => {
    class Numbered extends LevelState<Deposit, number> {
      #nextId = 0
      protected override execute(deposit: Deposit, transaction: LevelTransaction): number {
        transaction.database<string, Deposit>('deposits', JSON_VALUES).put(String(this.#nextId), deposit)
        return this.#nextId++
      }
    }
    const { violation, script } = await failureOf(() => new Numbered(), { faults: { faults: CRASH }, shrink: true })
    expect(violation).toMatch(/after `restore` the state differs: `#nextId` was \d+ and is 0/)
    expect(script.match(/"propose"/g)?.length).toBeLessThan(4)
  })

  it('simulate and SimulatedCluster name a missing await in execute', async () => {
    class Hasty extends LevelState<Deposit, void> {
      protected override execute({ account }: Deposit, transaction: LevelTransaction): void {
        const accounts = transaction.database('accounts')
        void accounts.entries({}).then(({ length }) => accounts.put(account, String(length)))
      }
    }
    const message = /database 'accounts'.*an `await` is missing/
    const oneCommand = { workload: workload.slice(0, 1) }
    expect((await failureOf(() => new Hasty(), oneCommand)).violation).toMatch(message)
    const simulated = new SimulatedCluster({ stateMachine: () => new Hasty(), seed: 1 })
    await simulated.advance(3_000)
    await expect(simulated.settle(simulated.leader!.propose(depositAt(0)))).rejects.toThrow(message)
    await simulated[Symbol.asyncDispose]()
  })

  it('simulate shrinks a long workload to the step that breaks an invariant late in the run', async () => {
    const { script } = await failureOf(() => new Bank(0), {
      workload: Array.from({ length: 400 }, (_, at) => {
        const command = { account: at === 380 ? 'eve' : 'ann', cents: 1 }
        return { atMs: 5 * at, client: 0, on: 'any', action: { type: 'propose', command } }
      }),
      invariant: (bank: Bank) => expect(bank.balance('eve')).toBe(0),
      shrink: true,
    })
    expect(script.match(/account: "\w+"/g)).toEqual(['account: "eve"'])
  })

  it('simulate reports a LevelState that stores the wall clock', async () => {
    class Stamped extends LevelState<Deposit, void> {
      protected override execute({ account }: Deposit, transaction: LevelTransaction): void {
        transaction.database<string, number>('seen', JSON_VALUES).put(account, Date.now())
      }
    }
    expect((await failureOf(() => new Stamped())).violation).toMatch(/reads the wall clock \(Date.now\)/)
  })
})

describe('simulate with an upgrade', () => {
  it('an upgrade fault moves a cluster from its maxVersion to the newest version, and no replay applies a command with an older version than before', async () => {
    class Strict extends Bank {
      protected override execute(deposit: Deposit, transaction: LevelTransaction, context: ApplyContext): number {
        if (deposit.cents >= 35 && context.version !== 2) throw new Error('a late command was applied by version 1')
        return super.execute(deposit, transaction, context)
      }
    }
    const { history, warnings } = await simulate({
      stateMachine: () => new Strict(1_000),
      workload,
      seed: 1,
      ...UPGRADE,
    })
    const balances = history.flatMap(({ output }) => output ?? [])
    expect(balances.at(0)).toBe(10)
    expect(balances.at(-1)).toBeLessThan(0)
    expect(warnings).toEqual([])
  })

  it('simulate passes the version in force to every snapshot', async () => {
    const versions = new Set<number | undefined>()
    class Versioned extends Bank {
      override snapshot(context?: { readonly version?: number | undefined }): AsyncIterable<Uint8Array> {
        versions.add(context?.version)
        return super.snapshot()
      }
    }
    const early = { faults: [{ atMs: 0, type: 'upgrade' }] } as const
    await simulate({ stateMachine: () => new Versioned(), workload, seed: 1, ...UPGRADE, faults: early })
    expect([...versions]).toEqual([2])
  })

  it('simulate reports a rule of version 2 that throws on a record of version 1', async () => {
    class Migrating extends Bank {
      protected override execute(
        { account, cents }: Deposit,
        transaction: LevelTransaction,
        { version }: ApplyContext,
      ) {
        const accounts = transaction.database<string, unknown>('accounts', JSON_VALUES)
        if (version === 1) accounts.put(account, cents)
        else accounts.put(account, ((accounts.get(account) ?? []) as number[]).concat(cents))
        return cents
      }
    }
    expect((await failureOf(() => new Migrating(), UPGRADE)).violation).toMatch(/concat is not a function/)
  })
})

describe('simulate with a custom disk', () => {
  it('a custom disk with synchronous I/O survives a crash, a rollback and a wipe repeatably, and leaves no folder behind', async () => {
    const paths: string[] = []
    class Listed extends FileTotal {
      protected override save(): void {
        paths.push(this.path)
        super.save()
      }
    }
    const rollback = [
      { atMs: 200, type: 'copyDisk', node: 'n3' },
      { atMs: 600, type: 'putBack', node: 'n3' },
      { atMs: 700, type: 'restart', node: 'n3' },
    ] as const
    const options = { workload, cluster, faults: { faults: [...rollback, ...faults.faults] }, seed: 1, shrink: false }
    const { traceHash, restored, coverage } = await simulate({ stateMachine: () => new Listed(), ...options })
    expect(restored).toEqual({ restarts: 1, installs: 1 })
    expect(coverage).toMatchObject({ 'hit.oldDisk': 1, 'hit.wipedDisk': 1 })
    expect((await simulate({ stateMachine: () => new Listed(), ...options })).traceHash).toBe(traceHash)
    expect(paths).not.toEqual([])
    expect(paths.filter((path) => existsSync(path))).toEqual([])
  })

  it('simulate reports a custom disk that stores changes before its commit, because a crash applies them twice', async () => {
    class Eager extends FileTotal {
      override apply = ({ cents }: Deposit): number => {
        this.open.total += cents
        this.save()
        return this.total
      }
    }
    const { violation } = await failureOf(() => new Eager(), { faults: { faults: CRASH } })
    expect(violation).toMatch(/gave another result on n2/)
  })

  it('simulate refuses a custom disk whose commit waits for real I/O, and names the method and the part', async () => {
    const stateMachine = () => {
      const total = new FileTotal()
      const disk: StateDisk = { ...total.disk, commit: async () => void (await readFile(import.meta.filename)) }
      return combine({ total: Object.assign(total, { disk }) })
    }
    const run = simulate({
      stateMachine,
      workload: workloadOf((at) => ({ part: 'total', command: depositAt(at) }) as const),
      seed: 1,
    })
    const message = expect.stringMatching(/^`disk.commit` of the state 'total' waits for real I\/O.*testStateMachine$/)
    await expect(run).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION', message })
  })

  it('simulate refuses a custom disk whose snapshot waits for real I/O', async () => {
    class Streaming extends FileTotal {
      override async snapshot(): Promise<Uint8Array> {
        return Buffer.from(String(JSON.parse(await readFile(this.path, 'utf8')).total))
      }
    }
    const run = simulate({ stateMachine: () => new Streaming(), workload, seed: 1 })
    await expect(run).rejects.toThrow(/^`snapshot` of the state 'main' waits for real I\/O/)
    await expect(run).rejects.toThrow('instead of `backup()`')
  })
})
