// Every state machine in the documentation and in examples/guides passes `testStateMachine`. They are found by parsing
// the code, so a new one fails here until its commands are described.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import * as fc from 'fast-check'
import { type AnyStateMachine, testStateMachine } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { pages } from '../../unit/docs/pages.js'
import { filesIn } from '../../unit/docs/references.js'
import { findStateMachines } from './find-state-machines.js'
import { root } from './samples.js'

const record = (fields: Record<string, fc.Arbitrary<unknown>>) => fc.record(fields, { noNullPrototype: true })
const oneOf = (...values: string[]) => fc.constantFrom(...values)
const name = oneOf('ann', 'böb', '__proto__')
const amount = fc.integer({ min: -300, max: 500 })
const small = fc.integer({ min: 1, max: 5 })
const stock = record({ item: name, by: amount })
const user = record({ id: name, email: oneOf('ann@one.example', 'bob@two.example') })
const order = record({ cents: fc.nat(20_000) })

/**
 * Generators of commands or calls for the state machines of each page, in order of appearance. State machines with an empty
 * `snapshot` aren't listed.
 */
const COMMANDS: Readonly<Record<string, readonly (fc.Arbitrary<unknown> | { calls: object })[]>> = {
  'README.md': [amount],
  'docs/how-to/embed.md': [record({ account: name, amount })],
  'docs/how-to/implement-a-state-machine.md': [name, record({ type: oneOf('add', 'take'), count: small })],
  'docs/how-to/recover-when-apply-throws.md': [record({ id: name, email: oneOf('Ann@example.com', 'no address') })],
  'docs/how-to/test-your-state-machine.md': [{ calls: { withdraw: small } }],
  'docs/how-to/wrap-existing-code.md': [
    record({ type: oneOf('add', 'remove'), text: name }),
    oneOf('192.0.2.1', '192.0.2.2', '198.51.100.1', 'no address'),
  ],
  'docs/reference/api/abstract-level.md': [name],
  'docs/reference/api/helios-raft.md': [amount, record({ type: oneOf('sale', 'refund'), cents: fc.nat(20_000) })],
  'docs/reference/api/raft-node.md': [amount],
  'docs/reference/transactions.md': [
    { calls: { open: small, withdraw: record({ id: name, cents: small }) } },
    { calls: { add: amount } },
  ],
  'docs/tutorial/first-cluster.md': [stock],
  'docs/tutorial/learn-raft/4-in-practice.md': [record({ type: oneOf('set', 'delete'), key: name, value: amount })],
  'examples/guides/combine/combined.mjs': [record({ by: amount })],
  'examples/guides/embed/counter.mjs': [amount],
  'examples/guides/embed/level-counter.mjs': [amount],
  'examples/guides/expiry/offers.mjs': [record({ type: oneOf('offer', 'tick'), name, forMs: fc.nat(10_000) })],
  'examples/guides/level/stock.mjs': [record({ item: name, count: small })],
  'examples/guides/lock/locks.mjs': [
    record({
      type: oneOf('acquire', 'renew', 'release'),
      lock: name,
      owner: name,
      token: small,
      ttlMs: fc.nat(10_000),
    }),
  ],
  'examples/guides/migration/users-1.mjs': [user],
  'examples/guides/migration/users-2.mjs': [user],
  'examples/guides/migration/users-2-backfill.mjs': [fc.oneof(user, record({ type: oneOf('backfill') }))],
  'examples/guides/new-version/orders-1.mjs': [order],
  'examples/guides/new-version/orders-2.mjs': [order],
  'examples/guides/registry/registry.mjs': [
    record({ type: oneOf('register', 'keepAlive', 'remove', 'tick'), name, address: name, ttlMs: fc.nat(10_000) }),
  ],
  'examples/guides/scheduler/schedule.mjs': [
    record({
      type: oneOf('add', 'begin', 'end'),
      job: name,
      everyMs: fc.nat(500),
      run: fc.integer({ min: 1, max: 2 }),
    }),
  ],
  'examples/guides/sessions/payments.mjs': [record({ amount, fingerprint: name })],
  'examples/guides/testing/stock.mjs': [stock],
}

const found = [...pages, ...filesIn('examples/guides', /\.mjs$/)].flatMap(findStateMachines)
const samples = found.filter(({ isQuote }) => !isQuote)

it("the scan of the docs finds the README's state machine, and every state machine quoted from a source file has its own tests", () => {
  expect(samples.map(({ page }) => page)).toContain('README.md')
  const quoted = found
    .filter(({ isQuote }) => isQuote)
    .map(({ module, page }) => /(?:class|const) (?!machine\b)(\w+)/.exec(module)?.[1] ?? page)
  // test/integration/state-on-disk covers the bank, and the others are checked below.
  const guide = 'docs/how-to/change-the-shape-of-records.md'
  expect(quoted).toEqual([guide, guide, 'LevelBank', 'orders'])
})

it.each(samples)(
  'the state machine at $page:$line passes testStateMachine',
  async (sample) => {
    const onPage = samples.filter(({ page, isPlaceholder }) => page === sample.page && !isPlaceholder)
    const command = sample.isPlaceholder ? name : COMMANDS[sample.page]?.[onPage.indexOf(sample)]
    if (command === undefined) expect.fail('describe the commands of this state machine in COMMANDS')
    const file = join(tempDirectory('docs-', { parent: join(root, 'data') }), 'machine.mjs')
    writeFileSync(file, sample.module)
    const { default: create } = (await import(pathToFileURL(file).href)) as { default: () => AnyStateMachine }
    const numRuns = create().disk === undefined ? 30 : 3
    const generators: object = 'calls' in command ? command : { command }
    await expect(testStateMachine(create, { ...generators, seed: 1, numRuns })).resolves.toBeUndefined()
  },
  360_000,
)
