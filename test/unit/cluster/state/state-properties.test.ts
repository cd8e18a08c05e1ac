// Property tests of `ClusterState`: the state machine contract, a reference model of locks, and snapshots at any point.
// @module-tag slow
import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it, test } from 'vitest'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { SEED } from '../../../support/seed.js'
import { contractState, withNewerCommand } from './contract-state.js'
import { LockModel } from './lock-model.js'
import { clusterCommand } from './state-commands.js'
import { bySize } from '../../../support/test-size.js'

const PLACES = [
  ['locks', 'x'],
  ['locks', 'y'],
  ['roles', 'x'],
  ['roles', 'y'],
] as const
const STARTED = 1_700_000_000_000

async function copyOf(state: ClusterState): Promise<ClusterState> {
  const copy = new ClusterState()
  await copy.restore(state.snapshot())
  return copy
}

interface Entry {
  readonly command: ClusterCommand
  readonly afterMs: number
}

const hello = (id: string): Entry => ({
  command: ['processes', { type: 'hello', id, after: 0, aliveMs: 10, foundingId: 'f' }],
  afterMs: 0,
})

/** Generates commands with the log time that passes between them, preceded by the registration of three processes. */
const log = (command: fc.Arbitrary<ClusterCommand> = clusterCommand): fc.Arbitrary<Entry[]> =>
  fc
    .array(fc.record({ command, afterMs: fc.constantFrom(0, 1, 1_000) }), { minLength: 20, maxLength: 60 })
    .map((entries) => [...['a', 'b', 'c'].map(hello), ...entries])

/** Rewrites the command to come from a live process, because randomly generated process keys rarely match one. */
function alive(command: ClusterCommand, { processes }: ClusterState): ClusterCommand {
  const keys = [...processes.all()].map(({ process }) => process)
  const keyFor = (drawn: number): number => keys[drawn % keys.length] ?? drawn
  if (command[0] === 'tick') return command
  if (command[0] !== 'processes') return [command[0], keyFor(command[1]), command[2]] as ClusterCommand
  const asked = command[1]
  if (asked.type !== 'hello') return ['processes', { ...asked, process: keyFor(asked.process) }]
  return ['processes', { ...asked, after: asked.after === 1 ? 0 : (processes.of(asked.id)?.process ?? 0) }]
}

const ofModel = clusterCommand.filter(([part]) => part !== 'orders')

describe('ClusterState', () => {
  void testStateMachine(
    contractState,
    { command: withNewerCommand(clusterCommand), seed: SEED, numRuns: bySize({ quick: 10, full: 50 }) },
    test,
  )

  it('ClusterState agrees with the reference model of locks on random commands', async () => {
    await fc.assert(
      fc.property(log(ofModel), (entries) => {
        const state = new ClusterState()
        const model = new LockModel()
        let timestamp = STARTED
        entries.forEach(({ command: drawn, afterMs }, at) => {
          timestamp += afterMs
          const command = alive(drawn, state)
          const answer = state.apply(command, { index: at + 1, term: 1, timestamp })
          // Calling `expect` at every step would dominate the run time.
          const expected = model.apply(command, timestamp)
          const holders = PLACES.map(([part, lock]) => model.holderOf(part, lock))
          const given = PLACES.map(([part, lock]) => state.parts[part].holderOf(lock)?.token)
          const wanted = holders.map((holder) => holder?.token)
          if (!isDeepStrictEqual([answer, given], [expected, wanted])) {
            expect([answer, given]).toEqual([expected, wanted])
          }
        })
      }),
      { numRuns: bySize({ quick: 100, full: 500 }) },
    )
  })

  it('ClusterState behaves identically after being restored from a snapshot taken at any point', async () => {
    await fc.assert(
      fc.property(log(), fc.nat(40), async (entries, cut) => {
        const state = new ClusterState()
        let restored = new ClusterState()
        let timestamp = STARTED
        for (const [at, { command: drawn, afterMs }] of entries.entries()) {
          timestamp += afterMs
          const command = alive(drawn, state)
          const context = { index: at + 1, term: 1, timestamp }
          expect(restored.apply(command, context)).toEqual(state.apply(command, context))
          if (at === cut) restored = await copyOf(restored)
          expect(restored.digest()).toBe(state.digest())
        }
      }),
      { numRuns: bySize({ quick: 100, full: 300 }) },
    )
  })
})
