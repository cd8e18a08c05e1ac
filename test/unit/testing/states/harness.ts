// Runs one case of testStateMachine, or a short simulation, and returns 'passed' or the failure's message.
import * as fc from 'fast-check'
import { simulate, type WorkloadStep } from 'helios-raft/testing'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'
import { outcomeOf } from '../suites/disk-machines.js'

export function caseOutcome(name: string, create: () => object, options: object = {}): Promise<string> {
  return outcomeOf(name, create as never, { command: fc.constant(1), numRuns: 5, ...options })
}

export function simulationOutcome(stateMachine: () => AnyStateMachine, options: object = {}): Promise<string> {
  return simulate({ stateMachine, workload: proposals(1), seed: 1, shrink: false, ...options }).then(
    () => 'passed',
    (error: Error) => error.message,
  )
}

/** Returns a workload that proposes the command four times. */
export function proposals<Command>(command: Command, session = false): WorkloadStep<Command>[] {
  return [0, 100, 200, 300].map((atMs) => ({
    atMs,
    client: 0,
    on: 'n1',
    action: { type: 'propose', command, session },
  }))
}
