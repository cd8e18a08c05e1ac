// A point-in-time view of a database that may not be ready yet. `iterator()` and `snapshot()` must return
// synchronously, but the view must first wait until the local state is recent enough (the read barrier).
import { ignore } from '../../node/platform/promises.js'
import { MergedView } from '../state/merged-view.js'

export class PinnedView {
  /** Resolves with the view after the read barrier. Rejects if the barrier fails or too many views are open. */
  readonly ready: Promise<MergedView>
  /** The view; null until the read barrier has passed. */
  view: MergedView | null = null

  constructor(view: MergedView | Promise<MergedView>) {
    if (view instanceof MergedView) this.view = view
    this.ready = Promise.resolve(view)
    this.ready.then((pinned) => (this.view = pinned), ignore)
  }

  /** Closes the view without waiting for the read barrier, which can take long without a quorum. */
  close(): void {
    if (this.view !== null) this.view.close()
    else this.ready.then((view) => view.close(), ignore)
  }
}
