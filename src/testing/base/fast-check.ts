// Loads fast-check, an optional peer dependency, when the first arbitrary is needed, so that `simulate` and the store
// suites run without it. `require` may return a different copy from the one the user imports. That is fine: fast-check
// recognizes arbitraries by symbols and methods, never by class.
import { createRequire } from 'node:module'
import { RaftError } from '../../errors.js'
import { refuse, show } from '../../option-checks.js'

// For a user without fast-check its types are `any`. The comment keeps the user's compiler from rejecting the whole
// subpath, and only this form of it gets into the declarations. Everything else imports the types from here.
// eslint-disable-next-line @typescript-eslint/ban-ts-comment
/** @ts-ignore */
import type * as fastCheck from 'fast-check'

/** The namespace of the package. */
export type FastCheck = typeof fastCheck
/** A fast-check arbitrary, such as `fc.nat()`. */
export type Arbitrary<T> = fastCheck.Arbitrary<T>
/** A command for fast-check's model-based tests. */
export type AsyncCommand<Model extends object, Real> = fastCheck.AsyncCommand<Model, Real>

const require = createRequire(import.meta.url)

/**
 * fast-check, loaded at the first call.
 *
 * @param user - the export that needs it; the error names it
 * @throws RaftError RAFT_INVALID_OPTION if it is not installed
 */
export function fastCheckFor(user: string, load: (name: string) => unknown = require): FastCheck {
  try {
    return load('fast-check') as FastCheck
  } catch (error) {
    const message = `${user} needs the package 'fast-check', which can't be loaded: npm install --save-dev fast-check`
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
}

/** Accepts an arbitrary from any copy of fast-check. @throws RaftError RAFT_INVALID_OPTION */
export function checkArbitrary(name: string, value: unknown): void {
  const methods = value as Partial<Record<'generate' | 'map', unknown>> | null | undefined
  if (typeof methods?.generate === 'function' && typeof methods.map === 'function') return
  refuse(`${name} is ${show(value)}: use an arbitrary of fast-check, fc.integer() for one`)
}
