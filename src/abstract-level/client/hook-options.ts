// Finds out which options of a write the application's prewrite hooks take. Hooks may define any option, also one with
// a name that a write would otherwise refuse. A hook has taken an option if it has read it from the operation.
import type { AbstractHook } from 'abstract-level'

/** The options that a write refuses unless a hook takes them. */
export const HOOK_OPTIONS = ['consistency', 'timeoutMs', 'ifVersion', 'ephemeral', 'ttl', 'prefix'] as const
export type HookOption = (typeof HOOK_OPTIONS)[number]

/** Lists the taken options on the operation itself, because a sublevel passes only a copy of it to its parent. */
const TAKEN = Symbol('options taken by hooks')

type Operation = { readonly [Name in HookOption]?: unknown } & { [TAKEN]?: readonly HookOption[] }
type HookFunction = (operation: Operation, batch: unknown) => void

/** Makes the functions that are added to a prewrite hook record the options that they take. */
export function watchHook(prewrite: object): void {
  const hook = prewrite as AbstractHook<HookFunction>
  const add = hook.add.bind(hook)
  const remove = hook.delete.bind(hook)
  const wrappers = new WeakMap<HookFunction, HookFunction>()
  const wrapperOf = (given: HookFunction): HookFunction => {
    // abstract-level refuses what isn't a function.
    if (typeof given !== 'function') return given
    return wrappers.getOrInsertComputed(given, () => watching(given))
  }
  hook.add = (given) => add(wrapperOf(given))
  hook.delete = (given) => remove(wrapperOf(given))
}

/** Whether a hook has taken the option from this operation. */
export function isTaken(name: HookOption, operation: object): boolean {
  return (operation as Operation)[TAKEN]?.includes(name) === true
}

/** Whether a function was added to the hook. abstract-level's type declarations omit `noop`. */
export function hasFunctions(hook: object): boolean {
  return !(hook as { readonly noop: boolean }).noop
}

function watching(run: HookFunction): HookFunction {
  return (operation, batch) => {
    const hasOption = HOOK_OPTIONS.some((name) => operation[name] !== undefined)
    run(hasOption ? new Proxy(operation, { get: recordRead }) : operation, batch)
  }
}

function recordRead(operation: Operation, key: string | symbol): unknown {
  const name = HOOK_OPTIONS.find((each) => each === key)
  if (name !== undefined && !isTaken(name, operation)) operation[TAKEN] = [...(operation[TAKEN] ?? []), name]
  return Reflect.get(operation, key)
}
