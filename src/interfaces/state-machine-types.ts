// Types of a user's state machine, taken from the machine itself.
import type { StateMachine } from './state-machine.js'

/** Any state machine; its types are taken from it by `CommandOf` and `ResultOf`. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- the contract's own type: unknown would refuse every real one
export type AnyStateMachine = StateMachine<any, any>
/** What the state machine applies. */
export type CommandOf<SM extends AnyStateMachine> = Parameters<SM['apply']>[0]
/** The result type of the state machine. */
export type ResultOf<SM extends AnyStateMachine> = Awaited<ReturnType<SM['apply']>>
