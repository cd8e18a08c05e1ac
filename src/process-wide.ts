// State that exists once per process, however many copies of the library are loaded: ES modules alongside CommonJS, two versions in
// node_modules, or one copy in each bundle of a framework.

/**
 * Returns the process-wide value for `name`, created by the first copy of the library that asks for it. Other versions
 * of the library share it, so changing its shape requires a new name.
 */
export function processWide<T>(name: string, make: () => T): T {
  const registry = globalThis as Record<symbol, T | undefined>
  return (registry[Symbol.for(`helios-raft/${name}`)] ??= make())
}
