// Checks that the processes admit no more requests than the rate limits allow. It tracks each key's time window from
// the log entries. Only keys that a client has registered with the checker are checked, so a flood of other keys
// doesn't slow the checker down.
import { BUDGETS_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { Counter } from '../../../../dist/cluster/state/rates.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { type CheckerWorld, evictedOf } from './checker-world.js'

type RateKey = Pick<Counter, 'name' | 'key'>

interface Account extends RateKey {
  readonly limit: number
  /** The key's current rate-limit window, with the number of requests that the log has counted in that window. */
  window: { readonly id: number; readonly endsAt: number; drawn: number } | null
  /**
   * The most requests that the processes may admit up to now: at most `limit` for each window, plus the refunded
   * requests.
   */
  allowance: number
  admitted: number
}

export class RateChecker {
  readonly #world: CheckerWorld
  readonly #accounts = new Map<string, Account>()

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Registers a key for checking. Called before each rate-limited request. */
  requested({ name, key }: RateKey, limit: number): void {
    if (this.#accounts.has(`${name} ${key}`)) return
    this.#accounts.set(`${name} ${key}`, { name, key, limit, window: null, allowance: 0, admitted: 0 })
  }

  admitted({ name, key }: RateKey): void {
    const account = this.#accounts.get(`${name} ${key}`)
    if (account === undefined || ++account.admitted <= account.allowance) return
    const problem = `${name} has admitted ${account.admitted} requests of ${key}, but its windows allow ${account.allowance}`
    this.#world.invariants.fail('rate-limit-held', problem)
  }

  /** Called before an admitted request is refunded. */
  refunded({ name, key }: RateKey): void {
    const account = this.#accounts.get(`${name} ${key}`)
    if (account !== undefined) account.allowance += 1
    this.#world.coverage.count('data.rates.refunded')
  }

  /** Updates each checked key's window from an entry. Called once for each entry, in log order. */
  applied(entry: AppliedEntry): void {
    const { command, answer, state } = entry
    for (const account of this.#accounts.values()) {
      const { name, key, limit } = account
      const isOwn = command[0] === 'rates' && command[2].name === name && command[2].key === key
      const asked = isOwn && answer.type !== 'ended' ? command[2] : null
      if (asked?.type === 'reset' || (account.window?.endsAt ?? 0) <= state.logTime) account.window = null
      if (account.window !== null && account.window.id !== state.parts.rates.get(name, key)?.window) {
        this.#evicted(account, entry)
      }
      if (asked?.type === 'refund' && asked.window === account.window?.id) account.window.drawn -= 1
      if (asked?.type === 'draw' && answer.type === 'drawn') {
        if (account.window === null) account.allowance += limit
        account.window ??= { id: answer.window, endsAt: state.logTime + asked.windowMs, drawn: 0 }
        account.window.drawn += asked.want
      }
      const isUnderFlood = (account.window?.drawn ?? 0) >= limit && evictedOf(entry, 'rateLimits') > 0
      if (isUnderFlood) this.#world.coverage.count('data.rates.blockedDuringFlood')
    }
  }

  #evicted(account: Account, entry: AppliedEntry): void {
    const { name, key, limit, window } = account
    const problem = `at entry ${entry.index} ${name} ended the window of ${key} early, after ${window?.drawn} of ${limit} requests`
    account.window = null
    if (entry.state.versionInForce < BUDGETS_VERSION && 'crowded' in entry.answer) return
    if (evictedOf(entry, 'rateLimits') === 0) {
      this.#world.invariants.fail('rate-limit-held', `${problem}, without a report`)
    } else if ((window?.drawn ?? 0) >= limit) {
      this.#world.invariants.fail('blocked-stays-blocked', problem)
    }
  }
}
