// Lets processes of a test pose as an older release, by changing what they announce.
import { onTestFinished, vi } from 'vitest'
import { ClusterState } from '../../../src/cluster/state/cluster-state.js'
import { ReplicatedState } from '../../../src/node/replicated/replicated-state.js'

/** Makes new clusters start as they do if a member doesn't answer: they then request the newest version. */
export function startBelowNewestVersion(): void {
  const spy = vi.spyOn(ReplicatedState.prototype, 'initialVersion')
  spy.mockImplementation(function (this: ReplicatedState, maxVersion) {
    return Math.min(this.wantedVersion, maxVersion)
  })
  onTestFinished(() => spy.mockRestore())
}

/**
 * Makes the processes in the returned set announce `version` as their newest state version until the test ends. With
 * null they announce nothing, as in the log of an old cluster.
 * Call this before they start. Deleting an id from the set upgrades that process.
 */
export function poseAsOlderRelease(ids: readonly string[], version: number | null = 1): Set<string> {
  const olderIds = new Set(ids)
  startBelowNewestVersion()
  const { beforePropose } = ClusterState.prototype
  const spy = vi.spyOn(ClusterState.prototype, 'beforePropose')
  spy.mockImplementation(function (this: ClusterState, given) {
    const command = beforePropose.call(this, given)
    if (command[0] !== 'processes') return command
    const [, asked] = command
    if (asked.type !== 'hello' && asked.type !== 'beat') return command
    const id = asked.type === 'hello' ? asked.id : this.processes.get(asked.process)?.id
    if (id === undefined || !olderIds.has(id)) return command
    if (version === null) return given
    const parts = { ...asked.supports!.parts, cluster: version }
    return ['processes', { ...asked, supports: { ...asked.supports!, parts } }]
  })
  onTestFinished(() => spy.mockRestore())
  return olderIds
}
