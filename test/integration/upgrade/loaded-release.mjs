// The library of a child process whose first argument is the directory of the release to use.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const release = createRequire(join(process.argv[2], 'package.json'))

/** Imports an entry point of the release, such as `helios-raft/tcp`. */
export function load(name) {
  return import(pathToFileURL(release.resolve(name)))
}

/** @param store - a name that `npm run crash` accepts */
export async function storageOf(store, directory) {
  if (store !== 'level-unbatched') return (await load(`helios-raft/${store}`))[`${store}Storage`]({ directory })
  // No option creates a log in this format, so only the working tree's test tools can.
  const { CRASH_STORES } = await import('../../tools/dist/crash/crash-stores.js')
  return CRASH_STORES[store](directory)
}
