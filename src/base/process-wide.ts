// State that exists once per process, however many copies of the library are loaded: ES modules alongside CommonJS, two versions in
// node_modules, or one copy in each bundle of a framework.

/**
 * The build (`writeBuildId`) replaces this with a digest of the sources. Unlike the package's version, it tells any two
 * builds apart, and unlike a digest of the loaded code, it survives bundling and minifying.
 */
const BUILD_ID = 'sources'

/**
 * Returns the process-wide value for `name`, created by the first copy of the library that asks for it. Other versions
 * of the library share it, so changing its shape requires a new name.
 */
export function processWide<T>(name: string, make: () => T): T {
  const registry = globalThis as Record<symbol, T | undefined>
  return (registry[Symbol.for(`helios-raft/${name}`)] ??= make())
}

/**
 * Like `processWide`, but only copies of the same build share the value, so it may hold internal objects of any shape.
 * Those may belong to another copy's classes: use their methods, but neither `instanceof` nor their private fields.
 */
export function buildWide<T>(name: string, make: () => T): T {
  return processWide(`${BUILD_ID}/${name}`, make)
}
