// Records what the tests check in the documentation, for the summary of `npm run docs:check`. Other runs record
// nothing.
import { appendFileSync } from 'node:fs'
import { expect } from 'vitest'

type CheckedKind = 'links resolve' | 'figures name their command' | 'commands exist'

/** Records the check and expects no faults. Each fault includes its location as `page:line`. */
export function expectNoFaults(kind: CheckedKind, count: number, faults: readonly string[]): void {
  recordCheck({ kind, count, faults })
  expect(faults).toEqual([])
}

/** Records a code block that a test ran by its own means. Blocks from `samplesOf` are recorded when Node loads them. */
export function recordRun(page: string, code: string): void {
  recordCheck({ page, code })
}

export function recordCheck(fact: object): void {
  const file = process.env['DOCS_CHECK_NOTES']
  if (file !== undefined) appendFileSync(file, `${JSON.stringify(fact)}\n`)
}
