// Routes what handshakes reveal about existing clusters to the parts of this folder that act on it. Decides nothing.
import type { HandshakeListener } from '../identity/handshakes.js'
import type { EarlierCluster } from './earlier-cluster.js'
import type { Joining } from './joining.js'
import type { SplitBrainGuard } from './split-brain-guard.js'

interface Parts {
  readonly earlier: EarlierCluster
  readonly guard: SplitBrainGuard
  readonly joining: Joining
}

/** Returns the listener to pass to `Handshakes`. */
export function handshakeListener({ earlier, guard, joining }: Parts): HandshakeListener {
  return {
    onAccepted: (peer) => earlier.onAccepted(peer),
    onRedirect: (address) => {
      // `Joining` reads the address from `EarlierCluster`, so the order matters.
      earlier.onRedirect(address)
      joining.onRedirect()
    },
    onForeignNode: (peer) => guard.onForeignNode(peer),
    onOtherCluster: (address, peer) => joining.onOtherCluster(address, peer),
    onLostData: (peer) => earlier.onLostData(peer),
    abandonsClusterFor: (peer) => guard.onLostData(peer),
  }
}
