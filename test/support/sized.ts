// A test that tries many seeds or inputs tries a few in `npm test`, and all of them among the long tests: beside `NAME.test.ts`
// lies a `NAME.long.test.ts` that only imports it.
import { expect } from 'vitest'

/** `long` where a long test file runs, else `quick`. Call it in test files only: other modules are loaded once for many files. */
export function sized<T>({ quick, long }: { readonly quick: T; readonly long: T }): T {
  return expect.getState().testPath?.endsWith('.long.test.ts') ? long : quick
}
