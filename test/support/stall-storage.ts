// Reports a stalled disk write to a core, as the driver would.
import type { SimulatedNode } from './core-node.js'

/** Notifies the core that its oldest pending write has taken `tookMs`. Does nothing if no write is pending. */
export function stallStorage(node: SimulatedNode, tookMs: number, limitMs = tookMs): void {
  if (node.writes.length > 0) node.step({ type: 'storageStalled', now: node.clock, tookMs, limitMs })
}
