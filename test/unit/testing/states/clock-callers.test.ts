// A read of a clock names its caller. It is allowed only in a dependency, and only if it has no effect.
import { runInThisContext } from 'node:vm'
import { createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { recordWarnings } from '../../../support/process-warnings.js'
import { caseOutcome, simulationOutcome } from './harness.js'

const NO_CLOCK = 'apply reads no clock'
const DEPENDENCY = '/app/node_modules/timing/index.js'

const readerIn = (filename: string, read = 'Date.now()') =>
  runInThisContext(`(function measure() { return ${read} })`, { filename }) as () => number

const applying = (apply: () => unknown) => () => createStateMachine({ initialState: {}, apply })

it.each(['Date.now()', 'new Date()', 'Date()', 'performance.now()', '[0].map(Math.random)'])(
  "testStateMachine fails %s in the user's code, and names the caller",
  async (read) => {
    const measure = readerIn('/app/my_node_modules/own.js', read)
    expect(
      await caseOutcome(
        NO_CLOCK,
        applying(() => void measure()),
      ),
    ).toContain('came from measure (/app/my_node_modules/own.js:1:')
  },
)

it.each([DEPENDENCY, 'C:\\Program Files (x86)\\node_modules\\timing\\index.js'])(
  'testStateMachine only warns of a clock read without effect in %s',
  async (filename) => {
    const warnings = recordWarnings()
    const measure = readerIn(filename)
    expect(
      await caseOutcome(
        NO_CLOCK,
        applying(() => void measure()),
      ),
    ).toBe('passed')
    expect(warnings).toEqual([expect.stringMatching(/Date\.now.+measure .+timing/)])
  },
)

it('testStateMachine warns once of a function that reads the local time in several ways', async () => {
  const warnings = recordWarnings()
  const format = readerIn(
    '/app/format.js',
    '[new Date(0).getFullYear(), new Date(0).getMonth(), new Date(0).getDate()]',
  )
  const create = applying(() => void format())
  expect(await caseOutcome(NO_CLOCK, create)).toBe('passed')
  expect(warnings).toEqual([expect.stringMatching(/the time zone.+format\.js/)])
})

it('testStateMachine warns of each line that uses the locale, also in a function that it has warned of', async () => {
  const warnings = recordWarnings()
  const reads = ['[(1).toLocaleString(),\n"a".localeCompare("b")]', '[\n\n"a".localeCompare("b")]']
  for (const read of [...reads, ...reads]) {
    const sort = readerIn('/app/sort.js', read)
    const create = applying(() => void sort())
    expect(await caseOutcome(NO_CLOCK, create)).toBe('passed')
  }
  expect(warnings).toEqual([
    expect.stringMatching(/toLocaleString.+sort\.js:1:.+\n.+localeCompare.+sort\.js:2:/),
    expect.stringMatching(/localeCompare.+sort\.js:3:/),
  ])
})

it("a dependency's reads of the clock don't hide one by the user's code between them", async () => {
  const readers = [DEPENDENCY, '/app/own.js', DEPENDENCY].map((filename) => readerIn(filename))
  expect(
    await caseOutcome(
      NO_CLOCK,
      applying(() => void readers.map((read) => read())),
    ),
  ).toContain('/app/own.js')
})

it("testStateMachine fails a result that expires after an hour of a dependency's clock", async () => {
  const now = readerIn(DEPENDENCY)
  const create = () => {
    let expiry: number | undefined
    return applying(() => now() > (expiry ??= now() + 3_600_000))()
  }
  expect(await caseOutcome(NO_CLOCK, create)).toMatch(/timing.+With another clock, the result of command 2/)
})

it('simulate names the dependency whose clock makes results differ', { tags: 'slow' }, async () => {
  expect(await simulationOutcome(applying(readerIn(DEPENDENCY)))).toContain(`came from measure (${DEPENDENCY}`)
})

it("testStateMachine suspects a clock outside JavaScript only if a failure doesn't repeat", {
  tags: 'slow',
}, async () => {
  let count = 0
  const ticksOnce = applying(() => count++ > 0)
  const alwaysDiffers = applying(() => count++)
  expect(await caseOutcome('two instances', ticksOnce)).toContain('CURRENT_TIMESTAMP')
  expect(await caseOutcome('two instances', alwaysDiffers)).toMatch(/it must be \d+\n {2}contract/)
})
