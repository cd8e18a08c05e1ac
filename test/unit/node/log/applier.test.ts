import type { LogEntry } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { Applier } from '../../../../src/node/log/applier.js'
import { SLICE_MS } from '../../../../src/node/platform/time-slices.js'
import { ApplyWatch } from '../../../../src/node/log/apply-watch.js'
import { LogBudget } from '../../../../src/node/log/log-budget.js'
import { EntryCache } from '../../../../src/node/log/entry-cache.js'
import { LogReader } from '../../../../src/node/log/log-reader.js'
import { PendingCalls } from '../../../../src/node/calls/pending-call.js'
import { Reads } from '../../../../src/node/calls/reads.js'
import { TestClock, settle, TestLogStore } from '../../../support/test-cluster.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

const entry = (index: number, type: LogEntry['type'] = 'command'): LogEntry => {
  return { index, term: 1, type, timestamp: index * 10, data: Uint8Array.of(index) }
}

async function makeApplier(apply: (value: number) => unknown, cachedFrom = 1, appliedIndex = 0, count = 40) {
  const clock = new TestClock()
  const store = new TestLogStore()
  await store.open()
  store.entries = Array.from({ length: count }, (_, at) => entry(at + 1, at === 0 ? 'noop' : 'command'))
  const cache = new EntryCache()
  cache.append(store.entries.slice(cachedFrom - 1))
  const log: string[] = []
  const runtime = new FakeRuntime({ clock })
  const reads = new Reads(runtime, new PendingCalls(clock))
  runtime.state.lastApplied = appliedIndex
  runtime.reads = reads
  runtime.options.stateMachine.applyEntry = ({ index, timestamp, data }) => {
    log.push(`apply ${index}@${timestamp}`)
    return apply(data[0] as number)
  }
  runtime.onApplied = (index, term, result) => log.push(`entry ${index}/${term} ${String(result)}`)
  runtime.onAppliedBatch = (index) => log.push(`batch ${index}`)
  runtime.wake = () => log.push('yield')
  const budget = new LogBudget(runtime.settings)
  const watch = new ApplyWatch(runtime)
  const applier = new Applier(runtime, { cache, reader: new LogReader(store), budget, watch }, 0)
  const read = (name: string, query: () => unknown = () => undefined, minIndex = 0) => {
    const common = {
      consistency: 'local',
      maxStalenessMs: Number.POSITIVE_INFINITY,
      timeoutMs: 1_000,
      signal: undefined,
    } as const
    const call = reads.read(
      () => {
        log.push(name)
        return query()
      },
      { ...common, minIndex },
    )
    call.promise.catch(() => undefined)
    return call
  }
  return { applier, clock, store, log, failures: runtime.failures, read }
}

describe('Applier', () => {
  test('Applier passes entries to the state machine in order up to the requested index, skips no-op entries, and reports progress once per batch', async () => {
    const { applier, log } = await makeApplier((value) => value * 2)
    applier.pump()
    applier.advanceTo(3)
    applier.pump()
    expect(log).toEqual(['entry 1/1 undefined', 'apply 2@20', 'entry 2/1 4', 'apply 3@30', 'entry 3/1 6', 'batch 3'])
  })

  test("when the state machine's apply() is async, Applier awaits the result before applying the next entry (H76)", async () => {
    const finish: (() => void)[] = []
    const { applier, log } = await makeApplier(() => new Promise<void>((resolve) => finish.push(resolve)))
    applier.advanceTo(3)
    applier.pump()
    applier.pump()
    await settle()
    expect(log).toEqual(['entry 1/1 undefined', 'apply 2@20'])
    finish[0]?.()
    await settle()
    expect(log.slice(2)).toEqual(['entry 2/1 undefined', 'apply 3@30'])
    finish[1]?.()
    await settle()
    expect(log.slice(4)).toEqual(['entry 3/1 undefined', 'batch 3'])
  })

  // Parity: E CommitPagination
  test("Applier yields to the event loop when its time slice is used up, whether the state machine's apply() is sync or async (H16)", async () => {
    for (const isAsync of [false, true]) {
      const { applier, clock, log } = await makeApplier(() => {
        clock.jump(SLICE_MS / 2)
        return isAsync ? Promise.resolve() : undefined
      })
      applier.advanceTo(10)
      applier.pump()
      await settle()
      expect(log.filter((line) => line.startsWith('apply'))).toEqual(['apply 2@20', 'apply 3@30'])
      expect(log.slice(-2)).toEqual(['batch 3', 'yield'])
      applier.pump()
      await settle()
      expect(applier.appliedIndex).toBe(5)
    }
  })

  test('Applier yields to the event loop right after the first entry that is slow to apply, even if many fast entries came before (H16)', async () => {
    let slowMs = 0
    const { applier, clock } = await makeApplier(() => clock.jump(slowMs), 1, 0, 1_000)
    const applied = (upTo: number): number => {
      applier.advanceTo(upTo)
      applier.pump()
      return applier.appliedIndex
    }
    expect(applied(900)).toBe(900)
    slowMs = SLICE_MS
    expect([applied(908), applied(908), applied(908)]).toEqual([901, 902, 903])
  })

  // Parity: E CommitPagination; E log Scan
  test('Applier reads committed entries that are not in the in-memory cache from the log store in pages, and the remaining entries from the cache', async () => {
    const { applier, store, log } = await makeApplier(() => undefined, 31)
    store.read = async (first, last) => store.entries.slice(first - 1, Math.min(last, first + 9))
    applier.advanceTo(40)
    applier.pump()
    await settle()
    expect(applier.appliedIndex).toBe(40)
    expect(log.at(-1)).toBe('batch 40')
  })

  test('Applier reports a fatal error and applies no further entries when the state machine throws or an entry is missing from the log (H75)', async () => {
    const throwing = await makeApplier((value) => {
      if (value === 3) throw new Error('mine')
    })
    throwing.applier.advanceTo(5)
    throwing.applier.pump()
    throwing.applier.pump()
    expect(throwing.failures).toMatchObject([{ code: 'RAFT_STATE_MACHINE', cause: { message: 'mine' } }])
    expect(throwing.log.at(-1)).toBe('apply 3@30')
    const rejecting = await makeApplier(() => Promise.reject(new Error('later')))
    rejecting.applier.advanceTo(5)
    rejecting.applier.pump()
    await settle()
    expect(rejecting.failures).toMatchObject([{ code: 'RAFT_STATE_MACHINE', cause: { message: 'later' } }])
    const missing = await makeApplier(() => undefined, 31)
    missing.store.read = async () => []
    missing.applier.advanceTo(5)
    missing.applier.pump()
    await settle()
    expect(missing.failures).toMatchObject([{ code: 'RAFT_CORRUPTION' }])
  })

  test("Applier runs a read query between two log entries, as soon as the entry at the read's minIndex has been applied (H67)", async () => {
    const { applier, log, read } = await makeApplier(() => undefined)
    read('read at 3', undefined, 3)
    read('read now')
    applier.advanceTo(4)
    applier.pump()
    expect(log.filter((line) => !line.startsWith('entry'))).toEqual([
      'read now',
      'apply 2@20',
      'apply 3@30',
      'read at 3',
      'apply 4@40',
      'batch 4',
    ])
  })

  test('Applier applies no entries while an async read query runs, and resumes applying afterwards even if more queries are waiting (H130)', async () => {
    const finish: (() => void)[] = []
    const { applier, log, read } = await makeApplier(() => undefined)
    const slow = () => new Promise<void>((resolve) => finish.push(resolve))
    read('first', slow)
    applier.pump()
    applier.advanceTo(3)
    read('second', slow)
    applier.pump()
    expect(log).toEqual(['first'])
    finish[0]?.()
    await settle()
    expect(log.at(-1)).toBe('yield')
    applier.pump()
    expect(log.filter((line) => line !== 'yield')).toContain('second')
    finish[1]?.()
    await settle()
    applier.pump()
    expect(applier.appliedIndex).toBe(3)
  })

  test('after close(), Applier applies no further log entries and reports neither results nor failures', async () => {
    let finish = (): void => undefined
    const { applier, log, failures } = await makeApplier(() => new Promise<void>((resolve) => (finish = resolve)))
    applier.advanceTo(3)
    applier.pump()
    applier.close()
    finish()
    await settle()
    applier.pump()
    expect(log).toEqual(['entry 1/1 undefined', 'apply 2@20'])
    expect(failures).toEqual([])
  })
})
