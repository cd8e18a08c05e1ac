import type { createStateMachine, StateMachine } from 'helios-raft'

export interface Deposit {
  readonly id: string
  readonly amount: number
}

export interface ProgramOptions {
  readonly version: 1 | 2
  /** Subtracted from each deposit. The releases wrote their data without one. */
  readonly fee?: number
}

export type OwnMachine = StateMachine<Deposit, number> & { readonly state: unknown }

export const DEPOSITS: readonly Deposit[]

export function createAccounts(create: typeof createStateMachine, options: ProgramOptions): OwnMachine

export const Totals: new (options: ProgramOptions) => OwnMachine
