// A view that may still be waiting for its read barrier. `iterator()` and `snapshot()` are synchronous, and a barrier isn't.
import { ignore } from '../../node/platform/promises.js'
import { View } from '../state/view.js'

export class PinnedView {
  /** Rejects if the barrier failed or the view was refused. */
  readonly ready: Promise<View>
  /** Null until it is ready. */
  view: View | null = null

  constructor(view: View | Promise<View>) {
    if (view instanceof View) this.view = view
    this.ready = Promise.resolve(view)
    this.ready.then((pinned) => (this.view = pinned), ignore)
  }

  /** Doesn't wait for the barrier, which takes long without a quorum. */
  close(): void {
    if (this.view !== null) this.view.close()
    else this.ready.then((view) => view.close(), ignore)
  }
}
