// Lets a test run a few seeds or inputs in `npm test` and all of them in the long suite. For that, `NAME.test.ts` has a
// sibling `NAME.long.test.ts` that only imports it.
import { expect } from 'vitest'

/**
 * Returns `long` when running from a long test file, otherwise `quick`. Call it only in test files, because other
 * modules are loaded once and shared between files.
 */
export function sized<T>({ quick, long }: { readonly quick: T; readonly long: T }): T {
  return expect.getState().testPath?.endsWith('.long.test.ts') ? long : quick
}
