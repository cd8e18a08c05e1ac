// A later BullMQ release may call a method that the backend doesn't implement. Such a call throws an error that names
// both versions, instead of "x is not a function".
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { RaftError } from '../base/errors.js'

/** The latest BullMQ release whose interface the backend implements. A test compares it with the installed version. */
export const SUPPORTED_BULLMQ_VERSION = '6.9.14'

/**
 * Only a name that begins with a verb is treated as a method. Any other name stays undefined, because BullMQ and its
 * dashboards look for optional properties, and would mistake a function for their value.
 */
const METHOD =
  /^(?!isCluster$)(add|cancel|change|check|clean|clear|count|create|delete|drain|extend|fetch|find|get|has|is|list|mark|move|promote|publish|read|release|remove|reset|retry|set|take|trim|update|upsert|wait)([A-Z]|$)/

/**
 * Returns a proxy prototype whose unknown methods throw RAFT_VERSION. It comes after the backend's classes in the
 * prototype chain, so implemented methods have no overhead.
 */
export function withVersionGuard<Base extends object>(
  base: Base,
  versionOf: (backend: unknown) => string | null,
): Base {
  return new Proxy(Object.create(base) as Base, {
    get(target, name, backend: unknown) {
      if (typeof name !== 'string' || name in target || !METHOD.test(name)) return Reflect.get(target, name, backend)
      return () => {
        const version = versionOf(backend) ?? versionOfCaller()
        const text = `${version === null ? 'this release of BullMQ' : `BullMQ ${version}`} calls ${name} of its backend, and helios-raft/bullmq has the methods of BullMQ ${SUPPORTED_BULLMQ_VERSION}`
        throw new RaftError(
          'RAFT_VERSION',
          `${text}: upgrade helios-raft, or install bullmq@${SUPPORTED_BULLMQ_VERSION}`,
        )
      }
    },
  })
}

/**
 * Finds BullMQ's version through the stack trace, which shows its install path unless it was bundled. Needed in
 * worker-only processes, because only a Queue reports the version to its backend.
 */
function versionOfCaller(): string | null {
  const folder = /(?:\(|at (?:async )?)([^()\n]*[\\/]node_modules[\\/]bullmq)[\\/]/.exec(new Error().stack ?? '')?.[1]
  if (folder === undefined) return null
  try {
    const path = `${folder.startsWith('file:') ? fileURLToPath(folder) : folder}/package.json`
    return String((JSON.parse(readFileSync(path, 'utf8')) as { readonly version: unknown }).version)
  } catch {
    return null
  }
}
