// Seeds a bug by replacing a method of one of the library's classes for the duration of one run, so that the library
// needs no hook for it.

/** A method or a getter of a class, and its faulty replacement. */
export interface Patch {
  readonly prototype: object
  readonly name: string
  readonly replacement: PropertyDescriptor
}

type Method = (this: object, ...args: never[]) => unknown
type MethodName<T> = { [Name in keyof T]: T[Name] extends (...args: never[]) => unknown ? Name : never }[keyof T] &
  string

/** The runs in progress in this thread, each with its patches. */
const runs = new Set<{ readonly patches: readonly Patch[] }>()

/**
 * Describes the replacement of a method. It takes effect only in `withPatches`.
 * @param replace - called for each call with the original method, bound to the object, and returns what runs instead
 * @throws Error if the class doesn't define that method. This happens when the bugs are loaded, because a search would
 * count an exception during a run as the bug being found
 */
export function patch<T extends object, Name extends MethodName<T>>(
  target: { readonly name: string; readonly prototype: T },
  name: Name,
  replace: (original: T[Name], self: T) => T[Name],
): Patch {
  const { prototype } = target
  const original: unknown = Object.getOwnPropertyDescriptor(prototype, name)?.value
  if (typeof original !== 'function') {
    throw new Error(`a seeded bug replaces ${target.name}.${name}, but that class defines no such method`)
  }
  function replacement(this: object, ...args: never[]): unknown {
    const method = replace((original as Method).bind(this) as T[Name], this as T)
    return (method as Method).apply(this, args)
  }
  return { prototype, name, replacement: { value: replacement } }
}

/** Like `patch`, for a getter. @throws Error if the class doesn't define that getter */
export function patchGetter<T extends object, Name extends keyof T & string>(
  target: { readonly name: string; readonly prototype: T },
  name: Name,
  replace: (original: T[Name], self: T) => T[Name],
): Patch {
  const { prototype } = target
  const { get: original }: { readonly get?: Method } = Object.getOwnPropertyDescriptor(prototype, name) ?? {}
  if (original === undefined) {
    throw new Error(`a seeded bug replaces ${target.name}.${name}, but that class defines no such getter`)
  }
  function get(this: T): unknown {
    return replace(original?.call(this) as T[Name], this)
  }
  return { prototype, name, replacement: { get } }
}

/**
 * Calls `run` with the patches in place, and restores the methods when it has settled.
 * @throws Error if it overlaps another run and either has patches, because all runs of a thread share the classes
 */
export async function withPatches<T>(patches: readonly Patch[], run: () => Promise<T>): Promise<T> {
  if ([...runs].some((other) => other.patches.length + patches.length > 0)) {
    throw new Error('two runs overlap in one thread, and a seeded bug of one would affect the other: await each run')
  }
  const current = { patches }
  const originals = patches.map(({ prototype, name }) => Object.getOwnPropertyDescriptor(prototype, name))
  runs.add(current)
  for (const { prototype, name, replacement } of patches) Object.defineProperty(prototype, name, replacement)
  try {
    return await run()
  } finally {
    for (const [at, { prototype, name }] of patches.entries()) {
      Object.defineProperty(prototype, name, originals[at] ?? {})
    }
    runs.delete(current)
  }
}
