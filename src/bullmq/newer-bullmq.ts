// A later release of BullMQ may call a method that the backend doesn't have. It gets an error with both versions,
// instead of "x is not a function".
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { RaftError } from '../errors.js'

/** The newest release whose interface the backend has. A test compares it with the one that is installed. */
export const WRITTEN_FOR = '6.7.12'

/**
 * Only a name that begins with a verb is treated as a method. Any other name stays undefined, because BullMQ and its
 * dashboards look for optional properties, and would mistake a function for their value.
 */
const METHOD =
  /^(?!isCluster$)(add|cancel|change|check|clean|clear|count|create|delete|drain|extend|fetch|find|get|has|is|list|mark|move|promote|publish|read|release|remove|reset|retry|set|take|trim|update|upsert|wait)([A-Z]|$)/

/** A prototype that is asked only for what no class before it has, so known methods cost nothing more. */
export function guarded<Base extends object>(base: Base, versionOf: (backend: unknown) => string | null): Base {
  return new Proxy(Object.create(base) as Base, {
    get(target, name, backend: unknown) {
      if (typeof name !== 'string' || name in target || !METHOD.test(name)) return Reflect.get(target, name, backend)
      return () => {
        const version = versionOf(backend) ?? versionOfCaller()
        const text = `${version === null ? 'this release of BullMQ' : `BullMQ ${version}`} calls ${name} of its backend, and helios-raft/bullmq has the methods of BullMQ ${WRITTEN_FOR}`
        throw new RaftError('RAFT_VERSION', `${text}: upgrade helios-raft, or install bullmq@${WRITTEN_FOR}`)
      }
    },
  })
}

/** Only a Queue tells its backend the version. In a process with workers alone, the stack shows where BullMQ is, unless it was bundled. */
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
