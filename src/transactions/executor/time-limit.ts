// Stops a transaction that runs too long, where the platform can. That is safe at any instruction, because a
// transaction changes only its own views. It starts a thread each time, so it is too slow for every call.
import { hasCode } from '../../base/values.js'

/** Returns what `action` returns, or `TIMED_OUT`. */
export type TimeLimit = (limitMs: number, action: () => unknown) => unknown

export const TIMED_OUT: unique symbol = Symbol('timed out')

/** Returns null without `node:vm`. Avoids an import, which would break browser bundlers. */
export function createTimeLimit(): TimeLimit | null {
  const vm = globalThis.process?.getBuiltinModule?.('node:vm')
  if (vm === undefined) return null
  const script = new vm.Script('run()')
  const context = vm.createContext({})
  return (timeout, action) => {
    // What `action` throws is kept apart from the timeout, and from the context, which would change its stack.
    let settle: () => unknown = () => TIMED_OUT
    context['run'] = (): void => {
      try {
        const value = action()
        settle = () => value
      } catch (error) {
        settle = () => {
          throw error
        }
      }
    }
    try {
      script.runInContext(context, { timeout })
    } catch (error) {
      if (!hasCode(error, 'ERR_SCRIPT_EXECUTION_TIMEOUT')) throw error
    } finally {
      context['run'] = null
    }
    return settle()
  }
}
