// Keeps the application's `beforePropose` and `validate` from running twice for one command. A node that isn't ready yet
// encodes a command several times, but such a hook may count, draw an id, or change the command.

interface Context {
  readonly version: number
}

type Hook = (command: unknown, context: Context) => unknown

/** What a function has returned or thrown. */
export type Attempt<Value> = { readonly value: Value } | { readonly error: unknown }

interface Outcome {
  /** The version that the hook has read; null if it hasn't, so that the outcome holds for every version. */
  readonly version: number | null
  readonly attempted: Attempt<unknown>
}

/** The outcomes for one hook and command. One pass may contain the same command several times. */
interface Occurrences {
  pass: number
  position: number
  readonly outcomes: Outcome[][]
}

/** The memo whose pass is running. It isn't part of the context, which an application's wrapper may replace. */
let active: HookMemo | null = null

/** Returns a function that runs `hook`, unless an earlier pass of the active memo already has its outcome. */
export function memoized(hook: Hook): Hook {
  return (command, context) => (active === null ? hook(command, context) : active.call(hook, command, context))
}

export class HookMemo {
  readonly #known = new Map<Hook, Map<unknown, Occurrences>>()
  #pass = 0
  #callCount = 0

  /** Runs one synchronous pass over the commands. */
  pass<Result>(work: () => Result): Result {
    const outer = active
    active = this
    this.#pass += 1
    try {
      return work()
    } finally {
      active = outer
    }
  }

  /** Returns or throws what the hook does. Only innermost hooks are memoized, so the library's own checks always run. */
  call(hook: Hook, command: unknown, context: Context): unknown {
    this.#callCount += 1
    const outcomes = this.#outcomesOf(hook, command)
    const known = outcomes.find(({ version }) => version === null || version === context.version)
    if (known !== undefined) return resultOf(known.attempted)
    const callCount = this.#callCount
    let version: number | null = null
    const attempted = attempt(() =>
      hook(command, {
        get version(): number {
          version = context.version
          return version
        },
      }),
    )
    if (this.#callCount === callCount) outcomes.push({ version, attempted })
    return resultOf(attempted)
  }

  #outcomesOf(hook: Hook, command: unknown): Outcome[] {
    const byCommand = this.#known.get(hook) ?? new Map<unknown, Occurrences>()
    const found = byCommand.get(command) ?? { pass: 0, position: 0, outcomes: [] }
    this.#known.set(hook, byCommand.set(command, found))
    found.position = found.pass === this.#pass ? found.position + 1 : 0
    found.pass = this.#pass
    return (found.outcomes[found.position] ??= [])
  }
}

export function attempt<Value>(work: () => Value): Attempt<Value> {
  try {
    return { value: work() }
  } catch (error) {
    return { error }
  }
}

export function resultOf<Value>(attempted: Attempt<Value>): Value {
  if ('error' in attempted) throw attempted.error
  return attempted.value
}
