// Checks that testStateMachine accepts a correct state machine with a `disk` property, and that each mistake fails the
// case that describes it, with a message that names the fix.
import * as fc from 'fast-check'
import { combine, type StateDisk } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { recordWarnings } from '../../../support/process-warnings.js'
import { SEED } from '../../../support/seed.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { bySize } from '../../../support/test-size.js'
import { Bank, DirectBank, type Mistake, outcomeOf, payment, RebuiltBank, SkippingBank } from './disk-machines.js'

const numRuns = bySize({ quick: 1, standard: 10, full: 40 })
const GUIDE = 'docs/how-to/keep-the-state-on-disk.md'

const partOf = <Name extends string, Command>(part: Name, command: fc.Arbitrary<Command>) =>
  fc.record({ part: fc.constant(part), command })
const mixed = (mistake?: Mistake) =>
  combine({
    first: new Bank(),
    memory: new DirectBank(),
    nested: combine({ memory: new DirectBank(), last: new Bank(mistake) }),
  })
const mixedCommand = fc.oneof(
  partOf('first', payment),
  partOf('memory', payment),
  partOf('nested', fc.oneof(partOf('memory', payment), partOf('last', payment))),
)

describe('testStateMachine on correct state machines with a disk', { timeout: 360_000 }, () => {
  it('testStateMachine accepts a state machine with its state on disk, whether it compares instances by their snapshots or by the digest option', {
    tags: 'slow',
  }, async () => {
    await testStateMachine(() => new Bank(), { command: payment, seed: SEED, numRuns })
    await testStateMachine(async () => new Bank(), {
      command: payment,
      digest: (bank) => bank.balances(),
      seed: SEED,
      numRuns,
    })
  })

  it('testStateMachine accepts nested combined state machines, on disk and in memory, inside a wrapper that exposes their `disk` property', {
    tags: 'slow',
  }, async () => {
    const wrapped = () => {
      const inner = mixed()
      const snapshot = inner.snapshot.bind(inner)
      const restore = inner.restore.bind(inner)
      return { apply: inner.apply, snapshot, restore, disk: inner.disk }
    }
    await testStateMachine(wrapped, { command: mixedCommand, seed: SEED, numRuns })
  })

  it("testStateMachine can restore a new combined state machine's snapshot into an instance whose states on disk already hold data", async () => {
    expect(await outcomeOf('the snapshot of a new', () => mixed(), { command: mixedCommand, numRuns: 5 })).toBe(
      'passed',
    )
  })
})

const REOPEN = 'reopening shows the last commit'
const UNCOMMITTED = 'commands that were not committed'
const DURING = 'see all changes, and are part of the next commit'
const EXPIRED = 'receipts up to keepAfter are deleted'
const RESTORED = 'a committed restore replaces'
const ABANDONED = 'a restore that was not committed'

/** Each mistake, the case that detects it, and the expected message. */
const MISTAKES: readonly [mistake: Mistake, name: string, message: RegExp][] = [
  ['apply writes through', UNCOMMITTED, /after uncommitted commands .+ `apply` may change only a write buffer/],
  ['close commits', UNCOMMITTED, /after uncommitted commands .+ which `close` drops/],
  ['close keeps the buffer', UNCOMMITTED, /reopening the same object: .+ which `close` drops/],
  ['commit loses deletions', REOPEN, /`commit` must store every change/],
  ['commit stores no changes', REOPEN, /`commit` must store every change/],
  ['commit reads the buffer late', 'are not part of it', /set its changes aside before its first `await`/],
  ['commit hides what it writes', DURING, /results during a commit .+ readable until it has finished/],
  ['commit clears later changes', DURING, /discard only the changes that it wrote/],
  ['commit throws', REOPEN, /^disk\.commit threw 'no transaction is active', which stops the node/],
  ['stores no receipt', REOPEN, /did not return the receipt of index \d+, the last commit: `commit` must store it/],
  ['keeps only the last receipt', REOPEN, /did not return the receipt .+ delete only those up to `keepAfter`/],
  ['deletes one receipt too many', REOPEN, /did not return the receipt .+ delete only those up to `keepAfter`/],
  ['compares indexes as text', REOPEN, /did not return the receipt of index 10\d.+compare indexes as numbers/],
  ['stores receipts as text', REOPEN, /returned a changed receipt .+ store each receipt as bytes/],
  ['never deletes receipts', EXPIRED, /returned 24 of the 24 receipts .+ delete all receipts up to `keepAfter`/],
  ['deletes only the receipt at keepAfter', EXPIRED, /returned 21 of the 24 receipts/],
  ['open returns nothing', REOPEN, /disk\.open returned undefined: return the stored receipts as an array/],
  ['open works only once', REOPEN, /^disk\.open threw 'the database is closed': it must open .+ closed before/],
  ['close needs an open database', 'after a failed open', /^disk\.close threw 'not open': .+ close only what is open/],
  ['restore switches at once', ABANDONED, /after an uncommitted restore and reopening .+ switch to it in `commit`/],
  ['restore clears the old state first', 'a failed restore', /after a failed restore .+ next to the old one/],
  ['restore keeps the buffer', RESTORED, /`restore` must drop the uncommitted changes/],
  ['restore keeps an abandoned restore', ABANDONED, /and another one: .+ starting from nothing/],
  ['commit forgets the restore', RESTORED, /after a restore.+ `commit`/],
  ['snapshot reads the live database', 'unaffected by later commands and commits', /must pin a view/],
  ['reports corruption', REOPEN, /^the state machine reported corruption \('no such key'\)/],
]

const ONE_FOR_EACH_CASE: typeof MISTAKES = [...new Map(MISTAKES.map((row) => [row[1], row])).values()]

describe('testStateMachine on faulty state machines with a disk', { timeout: 360_000 }, () => {
  it.each(bySize({ quick: ONE_FOR_EACH_CASE, full: MISTAKES }))(
    'testStateMachine catches the mistake "%s" in the case "%s"',
    { tags: 'slow' },
    async (mistake, name, message) => {
      const text = await outcomeOf(name, () => new Bank(mistake))
      expect(text).toMatch(message)
      expect(text).toContain(GUIDE)
    },
  )

  it('testStateMachine names which of several combined state machines has a faulty `disk` property', {
    tags: 'slow',
  }, async () => {
    const text = await outcomeOf(REOPEN, () => mixed('stores no receipt'), { command: mixedCommand })
    expect(text).toMatch(/^disk\.open of the part 'nested\/last' did not return the receipt/)
  })

  it('testStateMachine reports instances whose disks ignore the folder and share one database', async () => {
    const folder = tempDirectory('helios-shared-database-')
    const shared = () => {
      const bank = new Bank()
      const { open } = bank.disk
      bank.disk.open = (context) => open({ ...context, folder })
      return bank
    }
    expect(await outcomeOf(REOPEN, shared)).toMatch(/which this instance never committed: keep the state in the given/)
  })
})

const REPLAY = 'replaying the log after a restart'

describe('testStateMachine on databases without a disk', { timeout: 360_000 }, () => {
  it('testStateMachine recommends adding a `disk` property if replaying the log after a restart applies a payment twice', async () => {
    const tested = testStateMachine(({ folder }) => new DirectBank(folder), { command: payment, seed: 7 })
    await expect(tested).rejects.toThrow(
      /the state was 'a 1\\n', and is 'a 2\\n' after a restart.+ needs a `disk`.+keep-the-state-on-disk\.md/,
    )
  })

  it('testStateMachine recommends adding a `disk` property if a state machine skips replayed entries and so loses their results', async () => {
    const tested = testStateMachine(({ folder }) => new SkippingBank(folder), { command: payment, seed: 7 })
    await expect(tested).rejects.toThrow(
      /the result of command 1 was 0, and is null .+ a session that retries it.+ needs a `disk`.+keep-the-state-on-disk\.md/,
    )
  })

  it.each([DirectBank, SkippingBank])(
    'testStateMachine catches a state machine in combine() that writes to a database but has no `disk` property (%o), even if another one has that property',
    { tags: 'slow' },
    async (Wrong) => {
      const command = fc.oneof(partOf('good', payment), partOf('bad', payment))
      const text = await outcomeOf(REPLAY, ({ folder }) => combine({ good: new Bank(), bad: new Wrong(folder) }), {
        command,
      })
      expect(text).toMatch(/Each part that keeps its state in a database needs a `disk`/)
    },
  )

  it('testStateMachine accepts a state machine without a `disk` property if it empties its database at each start', async () => {
    const options = { command: fc.oneof(partOf('disk', payment), partOf('other', payment)), numRuns: 5 }
    const both = ({ folder }: { folder: string }) => combine({ disk: new Bank(), other: new RebuiltBank(folder) })
    expect(await outcomeOf(REPLAY, ({ folder }) => new RebuiltBank(folder), { numRuns: 5 })).toBe('passed')
    expect(await outcomeOf(REPLAY, both, options)).toBe('passed')
  })

  it('testStateMachine does not blame a missing `disk` property for results that are random', async () => {
    const random = ({ folder }: { folder: string }) => Object.assign(new RebuiltBank(folder), { apply: Math.random })
    expect(await outcomeOf(REPLAY, random, { numRuns: 5 })).toBe('passed')
  })
})

describe('testStateMachine on an incomplete disk', () => {
  const METHODS = 'it has the methods'
  /**
   * Returns a state machine whose `disk` property lacks `method`. That property is a class instance, because a node
   * ignores an incomplete instance instead of rejecting it.
   */
  const without = (method: keyof StateDisk, bank: object = new Bank()) => {
    const disk = Object.assign(new (class {})(), new Bank().disk, { [method]: undefined })
    return Object.assign(bank, { disk }) as unknown as Bank
  }

  it.each(['open', 'close'] as const)(
    'testStateMachine rejects a `disk` property without the method %s',
    async (method) => {
      expect(await outcomeOf(METHODS, () => without(method))).toContain(`the state machine has no method \`${method}\``)
      const nested = () => combine({ shop: combine({ bank: without(method) }) })
      expect(await outcomeOf(METHODS, nested)).toContain(`the part 'shop/bank' has no method \`${method}\``)
    },
  )

  it('testStateMachine, like a node, rejects a `disk` property that is an object literal without a commit method', async () => {
    const literal = () => Object.assign(new DirectBank(), { disk: { open: () => [], close() {} } })
    expect(await outcomeOf(METHODS, literal)).toMatch(/has no method 'commit'/)
  })

  it('testStateMachine only warns about a `disk` property that has just open and close, as a database handle might, and names it as a possible cause of failures', async () => {
    const warnings = recordWarnings()
    expect(await outcomeOf(METHODS, () => without('commit', new DirectBank()))).toBe('passed')
    expect(warnings).toEqual([expect.stringContaining('has no method `commit`')])
    expect(await outcomeOf('two instances', () => without('commit'))).toMatch(/possible cause: .+ no method `commit`/)
  })
})
