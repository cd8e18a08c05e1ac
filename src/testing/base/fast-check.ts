// Loads fast-check, an optional peer dependency, when the first arbitrary is needed, so that `simulate` and the store
// suites run without it. `require` may return a different copy from the one the user imports. That is fine: fast-check
// recognizes arbitraries by symbols and methods, never by class. It also hides the differences between fast-check 4
// and 5 from the harness.
import { createRequire } from 'node:module'
import { RaftError } from '../../base/errors.js'
import { refuse, show } from '../../base/option-checks.js'

// If fast-check is not installed, its types become `any`. The ts-ignore directive below stops the user's compiler from
// rejecting all of `helios-raft/testing` in that case. It is written as JSDoc, because only that form is preserved in
// the declaration files. All other modules import fast-check's types from here.
// oxlint-disable-next-line typescript/ban-ts-comment
/** @ts-ignore */
import type * as fastCheck from 'fast-check'

/** The fast-check module namespace. */
export type FastCheck = typeof fastCheck
/** A fast-check arbitrary, such as `fc.nat()`. */
export type Arbitrary<T> = fastCheck.Arbitrary<T>
/** A command for fast-check's model-based tests. */
export type AsyncCommand<Model extends object, Real> = fastCheck.AsyncCommand<Model, Real>
/** A property, which versions 4 and 5 export under different names. */
type Property<Inputs> = Parameters<typeof fastCheck.assert<Inputs>>[0]

const require = createRequire(import.meta.url)

const USE_VERSION_4 = '@4, because version 5 needs a test runner that can `require` an ES module'

/**
 * Returns the fast-check module, loading it on the first call.
 *
 * @param user - name of the export that needs fast-check, for the error message
 * @throws RaftError RAFT_INVALID_OPTION if fast-check is not installed
 */
export function fastCheckFor(user: string, load: (name: string) => unknown = require): FastCheck {
  try {
    return load('fast-check') as FastCheck
  } catch (error) {
    const isMissing = (error as { code?: unknown } | null)?.code === 'MODULE_NOT_FOUND'
    const advice = `npm install --save-dev fast-check${isMissing ? '' : USE_VERSION_4}`
    const message = `${user} needs the package 'fast-check', which can't be loaded: ${advice}`
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
}

/** Runs a property, and resolves with the details of the run, whether it passed or failed. */
export async function runProperty<Inputs>(
  fc: FastCheck,
  property: Property<Inputs>,
  parameters: fastCheck.Parameters<Inputs>,
): Promise<fastCheck.RunDetails<Inputs>> {
  // Version 4 has `check` for this. Version 5 reports a run only to plugins, and its default one throws on a failure.
  const { check } = fc as { check?: (property: unknown, parameters: unknown) => Promise<fastCheck.RunDetails<Inputs>> }
  if (check !== undefined) return await check(property, parameters)
  const { promise, resolve } = Promise.withResolvers<fastCheck.RunDetails<Inputs>>()
  await fc.assert(property, {
    ...parameters,
    noDefaultPlugins: true,
    plugins: [() => ({ onAllRunsComplete: resolve })],
  })
  return await promise
}

/** Accepts an arbitrary from any copy of fast-check. @throws RaftError RAFT_INVALID_OPTION */
export function checkArbitrary(name: string, value: unknown): void {
  const methods = value as Partial<Record<'generate' | 'map', unknown>> | null | undefined
  if (typeof methods?.generate === 'function' && typeof methods.map === 'function') return
  refuse(`${name} is ${show(value)}: use a fast-check arbitrary, such as fc.integer()`)
}
