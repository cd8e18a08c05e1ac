// Hands leadership to the member `id` once it has kept up for a while. Call `preferLeader` on every node. Your
// `fetchStatus(id)` resolves with that member's `status()`, and needs a timeout. A lag shows only while there are writes.
export function preferLeader(node, id, fetchStatus) {
  let waitSeconds = 10
  let handedOverAt = 0
  return node.onLeadership(async ({ signal }) => {
    if (Date.now() - handedOverAt > 600_000) waitSeconds = 10 // it has led well since
    let healthySeconds = 0
    while (node.id !== id && !signal.aborted) {
      const { commitIndex } = node.status()
      await new Promise((resolve) => setTimeout(resolve, 1000))
      const status = await fetchStatus(id).catch(() => null)
      const keepsUp = status?.quorumOk && status.lastApplied >= commitIndex
      const isShortOfSpace = ['reserve', 'full'].includes(status?.diskSpace?.level) // it would hand leadership back
      healthySeconds = keepsUp && !isShortOfSpace ? healthySeconds + 1 : 0
      if (healthySeconds < waitSeconds || signal.aborted) continue
      healthySeconds = 0
      waitSeconds = Math.min(4 * waitSeconds, 600) // in case it keeps failing as the leader
      handedOverAt = Date.now()
      await node.transferLeadership(id).catch(console.warn)
    }
  })
}
