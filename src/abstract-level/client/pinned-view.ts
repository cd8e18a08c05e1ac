// A point-in-time view of a database that may not be ready yet. `iterator()` and `snapshot()` must return
// synchronously, but the view must first wait until the local state is recent enough (the read barrier).
import { ignore } from '../../node/platform/promises.js'
import { View } from '../state/view.js'

export class PinnedView {
  /** Resolves with the view after the read barrier. Rejects if the barrier fails or too many views are open. */
  readonly ready: Promise<View>
  /** The view; null until the read barrier has passed. */
  view: View | null = null

  constructor(view: View | Promise<View>) {
    if (view instanceof View) this.view = view
    this.ready = Promise.resolve(view)
    this.ready.then((pinned) => (this.view = pinned), ignore)
  }

  /** Closes the view without waiting for the read barrier, which can take long without a quorum. */
  close(): void {
    if (this.view !== null) this.view.close()
    else this.ready.then((view) => view.close(), ignore)
  }
}
