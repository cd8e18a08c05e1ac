export type Call = readonly [transaction: string, input: unknown, idempotencyKey?: string]
export type State = Record<string, any>

export const TRANSACTIONS: Readonly<Record<string, (state: State, input: any) => unknown>>

/** The `initialState` of the program's first release. */
export function initialState(): State
/** The top-level fields that its second release adds. */
export function addedFields(): State
/** The calls to the first release. */
export function earlierCalls(): readonly Call[]
/** The calls to the second release. */
export function laterCalls(): readonly Call[]
/** Only `moved` has it. Its commands are 'before', before any call, and 'between', before the later calls. */
export function apply(state: State, text: string): void
