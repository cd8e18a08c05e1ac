// Captures the library's process warnings. Test files share their process, so Node's own warnings, such as one about a
// file handle that an earlier file left to the garbage collector, can come at any time. They pass through.
import { beforeEach, expect, onTestFinished, vi } from 'vitest'

/** Returns a list that receives the text of each `HeliosRaftWarning` until the current test ends. */
export function recordWarnings(): string[] {
  const warnings: string[] = []
  const { emitWarning } = process
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((warning, ...rest: unknown[]) => {
    if (rest[0] === 'HeliosRaftWarning') warnings.push(String(warning))
    else Reflect.apply(emitWarning, process, [warning, ...rest])
  })
  onTestFinished(() => spy.mockRestore())
  return warnings
}

/** Fails each test of the file that causes a warning. The conformance suites only warn of some faults. */
export function forbidWarnings(): void {
  beforeEach(() => {
    const warnings = recordWarnings()
    return () => expect(warnings).toEqual([])
  })
}
