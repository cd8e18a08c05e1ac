// State that exists once per process, however many copies of the library are loaded: ES modules alongside CommonJS, two versions in
// node_modules, or one copy in each bundle of a framework.

/**
 * Returns the value created by the first copy that asked for `name`. Copies of other versions get it too, so a change of its shape needs a
 * new name.
 */
export function processWide<T>(name: string, make: () => T): T {
  const places = globalThis as Record<symbol, T | undefined>
  return (places[Symbol.for(`helios-raft/${name}`)] ??= make())
}
