// The case of testStateMachine for the user's own invariant. The other cases compare replicas, so they pass a mistake that
// all replicas make alike. This one varies the log time between commands, so that deadlines of any length pass.
import { textOf } from '../../base/errors.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { detectImpurity, type Reads, WALL_CLOCK } from '../states/impurity-detector.js'
import { ContractViolation } from '../states/replica.js'
import { warnOnce } from '../states/warn-once.js'
import { expectUnaffected } from './state-machine-hook-cases.js'
import type { Machine } from './state-machine-instances.js'
import { type Replica, streamOf } from './state-machine-replica.js'
import { rule, type StateMachineCase } from './state-machine-rule.js'
import { LONG_LOG } from './state-machine-fixture.js'

export type Invariant = (stateMachine: Machine, context: ApplyContext) => unknown

/** The unit of time of a log, from 100 ms to 30 days. Each log has one, so that some have many commands before a deadline. */
const UNITS_MS = [100, 1_000, 10_000, 60_000, 600_000, 3_600_000, 86_400_000, 30 * 86_400_000]

/** The time of a log's latest command, in its unit. */
const MAX_UNIT_COUNT = 100

/** Returns the case that checks `invariant` after each command, on a replica that applies the log and on a restored one. */
export function invariantCase(invariant: Invariant): StateMachineCase {
  return rule({
    name: 'the invariant holds after each command, as log time passes',
    contract: 'your `invariant`. `atMs` is the log time since the start',
    input: ({ fc, command }) => {
      // Times are drawn instead of gaps, so that shrinking can drop a command without moving the later ones.
      const steps = fc.array(fc.tuple(fc.nat(MAX_UNIT_COUNT), command), { maxLength: LONG_LOG, size: 'max' })
      return fc
        .tuple(steps, fc.nat(UNITS_MS.length - 1))
        .map(([drawn, unit]) =>
          drawn
            .map(([count, command]) => ({ atMs: count * (UNITS_MS[unit] ?? 0), command }))
            .sort((a, b) => a.atMs - b.atMs),
        )
    },
    upgradeAfter: (steps) => Math.floor(steps.length / 2),
    body: async (fixture, steps) => {
      const replica = await fixture.create()
      const restored = await fixture.create({ isLagging: true })
      const middle = Math.floor(steps.length / 2)
      for (const [at, { atMs, command }] of steps.entries()) {
        if (at === middle) await restored.restore(streamOf(await replica.snapshot()), replica.position)
        replica.passTime(atMs - (steps[at - 1]?.atMs ?? 0))
        await applyAndCheck(replica, { command, invariant, when: `after command ${at + 1}` })
        // As in `simulate`, the check waits for a command, because a restore has no context and may leave caches empty.
        const when = `after command ${at + 1}, but only if \`snapshot\` and \`restore\` came before command ${middle + 1}`
        if (at >= middle) await applyAndCheck(restored, { command, invariant, when })
      }
      await fixture.release(restored)
      const log = steps.map(({ command }) => command)
      await expectUnaffected(fixture, 'the invariant must only read the state, but after its calls', [replica, log])
    },
  })
}

async function applyAndCheck(
  replica: Replica,
  { command, invariant, when }: { readonly command: unknown; readonly invariant: Invariant; readonly when: string },
): Promise<void> {
  const proposal = replica.propose(command)
  const context = replica.nextContext
  const read: Reads = new Map()
  await replica.applyProposal(proposal)
  if (proposal.decode === null) return
  try {
    if ((await detectImpurity(read, () => invariant(replica.instance.stateMachine, context))) === false) {
      throw new Error('it returned false. Make it throw instead, because `simulate` ignores what it returns')
    }
  } catch (error) {
    const reason = textOf(error).trimEnd() || 'it threw an error without a message'
    throw new ContractViolation(`the invariant does not hold ${when}: ${reason}`, { cause: error })
  } finally {
    // Log time is unrelated to the wall clock, so such an invariant may pass or fail for no reason.
    const clocks = [...read.keys()].filter((source) => source.startsWith(WALL_CLOCK))
    warnOnce(clocks.map((clock) => `the invariant reads ${clock}, which isn't log time: use \`context.timestamp\``))
  }
}
