// Collects the fuzz targets for a run: the library's own, plus those of applications built on it, which list them in
// their own tests.
import { pathToFileURL } from 'node:url'
import type { FuzzTarget } from './harness/target.js'
import { TARGETS } from './targets.js'

/** @param lists - paths of modules that export `TARGETS` */
export async function targetsWith(lists: readonly string[]): Promise<readonly FuzzTarget[]> {
  const modules = lists.map((list) => import(pathToFileURL(list).href) as Promise<{ TARGETS: readonly FuzzTarget[] }>)
  return [...TARGETS, ...(await Promise.all(modules)).flatMap((module) => module.TARGETS)]
}
