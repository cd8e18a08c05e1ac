// A point-in-time view of a database that may not be ready yet. `db.iterator()` and `db.snapshot()` must return
// synchronously, but the view must first wait until the local state is recent enough (the read barrier).
import { withCallerStack } from '../../base/caller-stack.js'
import { ignore } from '../../base/promises.js'
import { rejectThrottled } from '../../node/platform/retry-throttle.js'
import type { MergedView } from '../state/merged-view.js'
import type { Link } from './link.js'

export class PinnedView {
  /** Resolves with the view after the read barrier. Rejects if the barrier fails or too many views are open. */
  readonly ready: () => Promise<MergedView>
  /** The view; null until the read barrier has passed. */
  view: MergedView | null = null

  constructor(view: MergedView | Promise<MergedView>, { clock }: Link) {
    if (!('then' in view)) this.view = view
    const pinned = Promise.resolve(view)
    pinned.then((opened) => (this.view = opened), ignore)
    const fail = (error: unknown): Promise<never> => rejectThrottled(clock, withCallerStack(error))
    this.ready = () => (this.view === null ? pinned.catch(fail) : pinned)
  }

  /** Closes the view without waiting for the read barrier, which can take long without a quorum. */
  close(): void {
    if (this.view !== null) this.view.close()
    else this.ready().then((view) => view.close(), ignore)
  }
}
