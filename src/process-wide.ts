// State of which a process has one, however many copies of the library it has loaded: ES modules beside CommonJS, two versions in
// node_modules, or one in each bundle of a framework.

/**
 * What the first copy that asks for `name` has made. Copies of other versions get it too, so a change of its shape needs a new name.
 */
export function processWide<T>(name: string, make: () => T): T {
  const places = globalThis as Record<symbol, T | undefined>
  return (places[Symbol.for(`helios-raft/${name}`)] ??= make())
}
