// Runs the ledger example, which exits with 0 only if every process has the expected books. Separate tests cover the
// cases that such a run reaches only by chance.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { consoleLogger, MemoryNetwork } from 'helios-raft'
import { ReplicatedLevel } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Books } from '../../../examples/ledger/src/books.js'
import { AS_JSON, type Command, Ledger, type Result } from '../../../examples/ledger/src/ledger.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { root } from './samples.js'

const TIMEOUT_MS = 270_000

/**
 * Masks what differs between runs: ports, the leader, the number of unanswered requests, and the order of the payments.
 */
function storyOf(printed: string): string {
  return printed
    .replaceAll(/:\d+$/gm, ':PORT')
    .replaceAll(/\b[abc](?= leads| is killed| followed|: 606)/g, 'ID')
    .replace(/\d+ got no answer/, 'N got no answer')
    .replaceAll(/payment-\d+ +-?[\d.]+ +[\d.]+$/gm, 'PAYMENT')
}

/**
 * Opens a single-node ledger in which the account `bank` may pay `ann` up to 100 cents. The change feed retains only
 * the last change.
 */
async function openLedger() {
  const state = new Ledger({ feedBytes: 0 })
  const cluster = await openCluster({
    id: 'a',
    directory: tempDirectory(),
    transport: new MemoryNetwork().transport('a'),
    states: { ledger: state },
    aliveMs: 60_000,
    node: { logger: consoleLogger('error') },
  })
  onTestFinished(() => cluster.close())
  const ledger = cluster.state<Command, Result>('ledger')
  const submit = (command: Command): Promise<Result> => ledger.propose(command, { timeoutMs: TIMEOUT_MS })
  await submit({ type: 'open', account: 'bank', overdraftCents: 100 })
  await submit({ type: 'open', account: 'ann', overdraftCents: 0 })
  const pay = (id: string, cents: number, to = 'ann') => submit({ type: 'transfer', id, from: 'bank', to, cents })
  return { state, ledger, pay, books: new Books(ledger, TIMEOUT_MS) }
}

describe('the ledger example', () => {
  it(
    'the ledger example prints the output in its README, with balanced books after a kill and a join, and leaves no files',
    async ({ signal }) => {
      const directory = tempDirectory()
      const options = { env: { ...process.env, TMPDIR: directory }, signal }
      const { stdout } = await promisify(execFile)(
        process.execPath,
        [join(root, 'examples/ledger/dist/main.js')],
        options,
      )
      const [, documented = ''] = /```text\n([^]*?)```/.exec(
        readFileSync(join(root, 'examples/ledger/README.md'), 'utf8'),
      )!
      expect(storyOf(stdout)).toBe(storyOf(documented))
      expect(readdirSync(directory)).toEqual([])
    },
    TIMEOUT_MS,
  )

  it('the ledger records a repeated transfer only once, and does not record a refused transfer', async () => {
    const { pay, books } = await openLedger()
    const results = [await pay('one', 60), await pay('one', 60), await pay('two', 41), await pay('three', 1, 'bob')]
    expect(results).toEqual(['done', 'done', 'insufficient funds', 'no such account'])
    await expect(pay('four', -1)).rejects.toThrow('-1 is no amount')
    await expect(pay('five', 1, 'bank')).rejects.toThrow('two different accounts')
    expect(await books.audit()).toEqual({ entryCount: 2, balanceCents: { ann: 60, bank: -60 }, problems: [] })
  })

  it('the ledger yields each entry once to a reader that falls behind the change feed', async () => {
    const { state, pay, books } = await openLedger()
    await pay('one', 1)
    const entries = books.follow('ann')
    const seen = [await entries.next()]
    for (const id of ['two', 'three']) await pay(id, 1)
    seen.push(await entries.next(), await entries.next())
    await pay('four', 1)
    seen.push(await entries.next())
    await entries.return(undefined)
    expect(seen).toMatchObject(['one', 'two', 'three', 'four'].map((transferId) => ({ value: { transferId } })))
    expect(state.stats()).toMatchObject({ feedGaps: 1, openViews: 0 })
  })

  it("the ledger's audit reports a balance that was changed without a transfer", async () => {
    const { ledger, books } = await openLedger()
    await new ReplicatedLevel<string, object>(ledger, 'accounts', AS_JSON).put('ann', { balanceCents: 5 })
    expect((await books.audit()).problems).toEqual(['ann has 5, but entries for 0', 'the balances add up to 5'])
  })
})
