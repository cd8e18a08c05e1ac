// Helper types that infer the command and result types of a state machine.
import type { StateMachine } from './state-machine.js'

/** Any state machine, whether its snapshots are bytes or streams. `CommandOf` and `ResultOf` extract its types. */
// oxlint-disable-next-line typescript/no-explicit-any -- the contract's own type: unknown would refuse every real one
export type AnyStateMachine<Command = any, Result = any> = StateMachine<Command, Result, any>
/** The command type of the state machine. */
export type CommandOf<SM extends AnyStateMachine> = Parameters<SM['apply']>[0]
/** The result type of the state machine. */
export type ResultOf<SM extends AnyStateMachine> = Awaited<ReturnType<SM['apply']>>
